# The services of "make test-full", for machines that cannot start them, such as a Mac.
# Their passwords are public, so they listen only on loopback.
#
#   docker compose up --wait
#   . scripts/compose.env
#   make test-full
#   docker compose down --volumes
#
# The files in scripts/services have the same settings, with their reasons.
name: semel-test

services:
  postgres:
    image: postgres:18
    ports: ["127.0.0.1:15432:5432"]
    shm_size: 1gb
    environment:
      POSTGRES_USER: postgres
      POSTGRES_PASSWORD: postgres
      POSTGRES_DB: postgres
      # The default of 4096 iterations slows down every connection under -race. lib/pq needs 1000.
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C --set=scram_iterations=1000
    command: >-
      postgres
      -c max_connections=500
      -c shared_buffers=256MB
      -c max_wal_size=2GB
      -c wal_level=logical
      -c log_checkpoints=off
      -c log_min_error_statement=panic
    healthcheck:
      # The image first runs a temporary server, which does not listen on TCP.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres, --dbname=postgres]
      interval: 5s
      start_period: 3m

  kafka:
    image: apache/kafka:4.4.0
    # Both ports are equal, so the advertised address is right inside and outside the container.
    ports: ["127.0.0.1:19092:19092"]
    environment:
      KAFKA_HEAP_OPTS: -Xms64m -Xmx384m
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_NODE_ID: 1
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@127.0.0.1:19093
      KAFKA_LISTENERS: PLAINTEXT://:19092,CONTROLLER://127.0.0.1:19093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LOG_DIRS: /tmp/kafka-logs

      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 5
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: 5
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: 5

      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_GROUP_MIN_SESSION_TIMEOUT_MS: 500
      KAFKA_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS: 500
      KAFKA_GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS: 100
      KAFKA_BROKER_SESSION_TIMEOUT_MS: 3000
      KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: 500

      KAFKA_MESSAGE_MAX_BYTES: 16777216
      KAFKA_REPLICA_FETCH_MAX_BYTES: 16777216

      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_LOG_RETENTION_MS: -1

      KAFKA_LOG_SEGMENT_BYTES: 67108864
      KAFKA_LOG_INDEX_SIZE_MAX_BYTES: 1048576
      KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 16777216
      KAFKA_NUM_NETWORK_THREADS: 2
      KAFKA_NUM_IO_THREADS: 2
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-broker-api-versions.sh, --bootstrap-server, "127.0.0.1:19092"]
      interval: 30s
      start_period: 3m

  rabbitmq:
    # The image lets the administrator "guest" connect from outside. The tests need no plugin.
    image: rabbitmq:4.2
    ports: ["127.0.0.1:15772:5672"]
    # As root, an early health check would create a cookie that the server cannot read.
    user: rabbitmq
    configs:
      - source: rabbitmq
        target: /etc/rabbitmq/conf.d/20-semel.conf
    healthcheck:
      test: [CMD, rabbitmq-diagnostics, --quiet, check_port_listener, "5672"]
      interval: 30s
      start_period: 3m

configs:
  rabbitmq:
    content: |
      vm_memory_high_watermark.absolute = 2GB
      disk_free_limit.absolute = 50MB
