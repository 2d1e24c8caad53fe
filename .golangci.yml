version: "2"

linters:
  default: none
  enable:
    - containedctx
    - depguard
    - errcheck
    - errorlint
    - gochecknoinits
    - gocritic
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unused
  settings:
    errcheck:
      exclude-functions: # there is nowhere to report a failed print
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    gocritic:
      disable-all: true
      enabled-checks:
        - initClause # an if or switch must not hide a call in its first clause
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
    sloglint:
      attr-only: true
      context: scope
      static-msg: true
      key-naming-case: snake
    staticcheck:
      checks: [all]

    # Package layers: a package imports only lower layers. An unlisted package
    # is in the top layer and may import any other. In a lax list the longer
    # prefix wins, and imports are allowed unless denied.
    depguard:
      rules:
        # The first four rules order the folders of internal, so the later ones allow it as a whole.
        internal-ground:
          list-mode: lax
          files:
            - "${config-path}/internal/**.go"
            - "!**/internal/{operator,tables,testkit}/**.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker$
            - github.com/semel-go/semel/handler$
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "this folder of internal imports only the base layer"
        internal-tables:
          list-mode: lax
          files:
            - "${config-path}/internal/**.go"
            - "**/{handler,schema,breaker}/*.go"
            - "!**/internal/{operator,tables,testkit}/**.go"
            - "!$test"
          deny:
            - pkg: github.com/semel-go/semel/internal/tables
              desc: "internal/tables stands above the base layer and the other inner folders"
        internal-operator:
          list-mode: lax
          files:
            - "$all"
            - "!**/{cmd,console,telemetry,bench}/**.go"
            - "!${config-path}/suites/**.go"
            - "!**/internal/{operator,testkit}/**.go"
            - "!$test"
          deny:
            - pkg: github.com/semel-go/semel/internal/operator
              desc: "only the command, the console and the metrics import the operators' code"
        tables-below-the-engine:
          list-mode: lax
          files:
            - "**/internal/tables/**.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker$
            - github.com/semel-go/semel/dedup$
            - github.com/semel-go/semel/dlq
            - github.com/semel-go/semel/handler$
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "internal/tables imports only stores and the base layer, because the engine imports it"
        base-layer:
          list-mode: lax
          files:
            - "**/handler/*.go"
            - "**/schema/*.go"
            - "**/breaker/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/internal
          deny:
            - pkg: github.com/semel-go/semel
              desc: "the base layer imports no other public package of Semel"
        stores-and-transports:
          list-mode: lax
          files:
            - "**/dedup/*.go"
            - "**/dlq/*.go"
            - "**/outbox/*.go"
            - "**/outbox/internal/**.go"
            - "**/transports/**/*.go"
            - "!**/transports/webhook/*.go"
            - "**/breaker/httpbreaker/*.go"
            - "**/handler/*/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker$
            - github.com/semel-go/semel/handler
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/outbox/internal
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "stores and transports import only the base layer, never each other"
        http-transport:
          list-mode: lax
          files:
            - "**/transports/webhook/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker
            - github.com/semel-go/semel/handler
            - github.com/semel-go/semel/internal
          deny:
            - pkg: github.com/semel-go/semel
              desc: "an HTTP transport imports only the base layer and httpbreaker"
        sqs-credentials:
          list-mode: lax
          files:
            - "**/transports/sqs/**.go"
          deny:
            - pkg: github.com/aws/aws-sdk-go-v2/config
              desc: "the default chain would find a contributor's real credentials"
        ledger-of-calls:
          list-mode: lax
          files:
            - "**/dedup/calls/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker$
            - github.com/semel-go/semel/dedup$
            - github.com/semel-go/semel/handler
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/schema
            - net/http/httptrace # does not import net/http
          deny:
            - pkg: github.com/semel-go/semel
              desc: "dedup/calls imports only dedup and the base layer"
            - pkg: net/http
              desc: "users of other protocols must not have to compile net/http"
        typed-calls:
          list-mode: lax
          files:
            - "${config-path}/provider/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/breaker
            - github.com/semel-go/semel/dedup/calls$
            - github.com/semel-go/semel/handler$
            - github.com/semel-go/semel/internal
          deny:
            - pkg: github.com/semel-go/semel
              desc: "provider imports only the ledger, the breakers and the base layer, and reaches jobs through internal/typed"
        own-api:
          list-mode: lax
          files:
            - "**/idempotency/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/dedup$
            - github.com/semel-go/semel/handler
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "idempotency imports only dedup and the base layer"
        engine:
          list-mode: lax
          files:
            - "**/inbox/*.go"
            - "**/inbox/internal/*/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/inbox/internal
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/breaker
            - github.com/semel-go/semel/dedup
            - github.com/semel-go/semel/dlq
            - github.com/semel-go/semel/handler
            - github.com/semel-go/semel/outbox
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "the engine imports stores and the base layer; transports reach it as handler.Source"
        service:
          list-mode: lax
          files:
            - "${config-path}/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel/handler$
            - github.com/semel-go/semel/inbox$
            - github.com/semel-go/semel/internal
            - github.com/semel-go/semel/outbox$
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel
              desc: "the service imports only its parts; transports reach it as handler.Source and handler.Publisher"
        jobs:
          list-mode: lax
          files:
            - "${config-path}/jobs/*.go"
            - "!$test"
          allow:
            - github.com/semel-go/semel$
            - github.com/semel-go/semel/handler$
            - github.com/semel-go/semel/inbox$
            - github.com/semel-go/semel/internal/control
            - github.com/semel-go/semel/internal/jsonfit
            - github.com/semel-go/semel/internal/typed
            - github.com/semel-go/semel/schema
          deny:
            - pkg: github.com/semel-go/semel/
              desc: "jobs are timers, and have no tables of their own; a call reaches them through internal/typed"
        below-the-service:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/cmd/**.go"
            - "!${config-path}/suites/**.go"
            - "!**/internal/testkit/shop/*.go"
            - "!**/inbox/inboxtest/{flow,advance}.go" # they build the service of a test
            - "!${config-path}/jobs/*.go" # a queue returns a semel.Consumer
            - "!**/internal/testkit/consoletest/schedules.go"
            - "!**/examples/**.go"
            - "!**/bench/**.go"
          deny:
            - pkg: github.com/semel-go/semel$
              desc: "only programs import the service"
        lanes:
          list-mode: strict
          files:
            - "**/inbox/internal/lanes/*.go"
            - "!$test"
          allow:
            - $gostd
        tests-below-the-engine:
          list-mode: lax
          files:
            - "**/handler/*_test.go"
            - "**/schema/*_test.go"
            - "**/breaker/*_test.go"
            - "**/dedup/*_test.go"
            - "**/dlq/*_test.go"
            - "**/outbox/*_test.go"
            - "**/outbox/internal/**/*_test.go"
            - "**/transports/**/*_test.go"
            - "!**/transports/sqs/internal/systemtest/*.go"
          deny:
            - pkg: github.com/semel-go/semel/inbox$
              desc: "a test that needs the engine belongs in a higher layer"
        no-http:
          list-mode: lax
          files:
            - "**/handler/*.go"
            - "**/schema/*.go"
            - "**/breaker/*.go"
            - "**/dedup/*.go"
            - "**/dlq/*.go"
            - "**/outbox/*.go"
            - "**/outbox/internal/**.go"
            - "**/outbox/replication/*.go"
            - "**/internal/tables/**.go"
            - "**/internal/operator/history/*.go"
            - "**/internal/operator/health/*.go"
            - "**/inbox/*.go"
            - "**/inbox/internal/*/*.go"
            - "**/transports/kafka/*.go"
            - "**/transports/memory/*.go"
            - "**/transports/rabbitmq/*.go"
            - "!$test"
          deny:
            - pkg: net/http
              desc: "users of this package must not have to compile net/http"
        kafka-client:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/transports/kafka/*.go"
            - "!**/internal/operator/doctor/**.go"
            - "!**/internal/brokers/kafkaowner/*.go"
            - "!${config-path}/suites/**.go"
            - "!**/internal/testkit/**.go"
            - "!**/cmd/**/*.go"
            - "!**/examples/**/*.go"
            - "!**/bench/**.go"
          deny:
            - pkg: github.com/twmb/franz-go
              desc: "only transports/kafka imports the Kafka client"
        replication-client:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/outbox/replication/*.go"
          deny:
            - pkg: github.com/jackc/pglogrepl
              desc: "only outbox/replication imports the replication client"
        rabbitmq-client:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/transports/rabbitmq/*.go"
            - "!**/inbox/semelmill/amqp.go"
            - "!${config-path}/suites/**.go"
            - "!**/internal/testkit/**.go"
            - "!**/cmd/**/*.go"
            - "!**/examples/**/*.go"
            - "!**/bench/**.go"
          deny:
            - pkg: github.com/rabbitmq/amqp091-go
              desc: "only transports/rabbitmq and the marshaler for Watermill import the RabbitMQ client"
        prometheus-client:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/telemetry/prometheus/*.go"
            - "!**/cmd/**/*.go"
          deny:
            - pkg: github.com/prometheus
              desc: "only the command and telemetry/prometheus import the Prometheus client"
        test-libraries:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!**/*test/*.go"
            - "!${config-path}/suites/**.go"
            - "!**/internal/testkit/**.go"
            - "!**/examples/**/*.go"
          deny:
            - pkg: github.com/stretchr/testify
              desc: "production code must not import testing libraries"
            - pkg: github.com/twmb/franz-go/pkg/kfake
              desc: "production code must not import the fake broker"
            - pkg: go.uber.org/goleak
              desc: "production code must not import testing libraries"
            - pkg: pgregory.net/rapid
              desc: "production code must not import testing libraries"
        test-kits:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!${config-path}/suites/**.go"
            - "!**/internal/testkit/**.go"
            - "!**/internal/sqstest/*.go"
            - "!**/examples/**.go"
            - "!**/bench/**.go"
          deny:
            - pkg: github.com/semel-go/semel/internal/testkit
              desc: "shipped code must not import a test kit"
        require-only:
          list-mode: lax
          files:
            - "$all"
          deny:
            - pkg: github.com/stretchr/testify/assert
              desc: "a test stops at its first failure: use require"

  exclusions:
    rules:
      - path: _test\.go
        linters: [containedctx] # test tables may hold contexts

formatters:
  enable:
    - gci
    - gofumpt
  settings:
    gci:
      sections:
        - standard
        - default
        - prefix(github.com/semel-go/semel)
    gofumpt:
      module-path: github.com/semel-go/semel

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

run:
  timeout: 10m
