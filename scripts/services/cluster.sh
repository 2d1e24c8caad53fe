#!/usr/bin/env bash
# Runs the nodes of a private cluster of three, which a test may kill. KIND is kafka or rabbitmq.
#
#   scripts/services/cluster.sh installed KIND ''         Succeed if the broker is installed.
#   scripts/services/cluster.sh init KIND DIR PORT        Give each node ten ports, from PORT up.
#   scripts/services/cluster.sh run KIND DIR N OWNER      Exec node N (0 to 2), with its data in DIR/N.
#   scripts/services/cluster.sh alone kafka DIR OWNER     Exec a single broker, with the settings of DIR/more.properties.
#   scripts/services/cluster.sh epmd rabbitmq DIR OWNER   Exec the name server that the nodes share.
#   scripts/services/cluster.sh ctl rabbitmq DIR N ...    Run rabbitmqctl on node N.
#
# A server is killed when the process OWNER exits.
set -euo pipefail

command=$1 kind=$2 cluster=$3
shift 3
scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
for file in process kafka rabbitmq; do
	# shellcheck source=/dev/null
	. "$scripts/$file.sh"
done
jars=${scripts%/scripts/services}/.services/kafka/jars
umask 077

# port_of prints the first of the ten ports of node $1.
port_of() { echo $(($(cat "$cluster/port") + 10 * $1)); }

# become replaces this process with the command $2..., which is killed when process $1 exits.
become() {
	local owner=$1
	shift
	while kill -0 $$; do
		kill -0 "$owner" || kill -s KILL $$
		sleep 1
	done >/dev/null 2>&1 </dev/null &
	# Linux shares the CPU between sessions, so busy tests cannot starve a node in its own.
	exec setsid "$@"
}

run_kafka() {
	local state=$cluster/$1 n voters=()
	for n in 0 1 2; do
		voters+=("$n@127.0.0.1:$(($(port_of $n) + 1))")
	done
	mkdir -p "$state/kafka"
	# The last value of a property counts. The timeouts are Kafka's defaults again.
	cat <(kafka_properties "$(port_of "$1")") - >"$state/kafka/server.properties" <<-END
		node.id=$1
		controller.quorum.voters=$(IFS=,; echo "${voters[*]}")
		default.replication.factor=3
		min.insync.replicas=2
		offsets.topic.replication.factor=3
		broker.session.timeout.ms=9000
		broker.heartbeat.interval.ms=2000
	END
	kafka_format "$state/kafka" "$jars"
	become "$2" "${kafka_java[@]}" -cp "$jars/*" kafka.Kafka "$state/kafka/server.properties"
}

run_kafka_alone() {
	local state=$cluster
	mkdir -p "$state/kafka"
	cat <(kafka_properties "$(port_of 0)") "$state/more.properties" >"$state/kafka/server.properties"
	kafka_format "$state/kafka" "$jars"
	become "$1" "${kafka_java[@]}" -cp "$jars/*" kafka.Kafka "$state/kafka/server.properties"
}

# rabbitmq_member_env sets the environment of node $1. All nodes use the epmd port of the first.
rabbitmq_member_env() {
	local state=$cluster/$1
	rabbitmq_env "$(port_of "$1")"
	export RABBITMQ_NODENAME=semel$1@localhost ERL_EPMD_PORT=$(($(port_of 0) + 2))
}

run_rabbitmq() {
	local dir=$cluster/$1/rabbitmq n
	rabbitmq_config "$dir"
	cp -f "$cluster/cookie" "$dir/home/.erlang.cookie"
	echo 'cluster_formation.peer_discovery_backend = classic_config' >>"$dir/rabbitmq.conf"
	for n in 0 1 2; do
		echo "cluster_formation.classic_config.nodes.$((n + 1)) = semel$n@localhost" >>"$dir/rabbitmq.conf"
	done
	rabbitmq_member_env "$1"
	# With ALLOW_INPUT the script becomes the server. Idle schedulers must not spin, or three nodes fill two cores.
	export RABBITMQ_ALLOW_INPUT=1 RABBITMQ_SERVER_START_ARGS="-noinput +S 2:2 +sbwt none +sbwtdcpu none +sbwtdio none"
	become "$2" "$rabbitmq_server"
}

case $command-$kind in
installed-kafka) [ -d "$jars" ] && command -v java ;;
installed-rabbitmq) [ -x "$rabbitmq_server" ] ;;
init-*)
	echo "$1" >"$cluster/port"
	od -An -N16 -tx1 /dev/urandom | tr -d ' \n' >"$cluster/cookie"
	;;
run-*) "run_$kind" "$@" ;;
alone-kafka) run_kafka_alone "$@" ;;
epmd-rabbitmq)
	rabbitmq_member_env 0
	become "$1" epmd
	;;
ctl-rabbitmq)
	rabbitmq_member_env "$1"
	exec setsid --wait "${rabbitmq_server%/*}/rabbitmqctl" --quiet "${@:2}"
	;;
*) fail "unknown command: $command $kind" ;;
esac
