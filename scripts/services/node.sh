#!/usr/bin/env bash
# Runs a private RabbitMQ node that a test may kill.
#
#   scripts/services/node.sh run DIR OWNER PORT [PLUGIN]   exec a node with its data in DIR/rabbitmq
#   scripts/services/node.sh end DIR                       stop its epmd
#   scripts/services/node.sh ctl DIR ...                   run rabbitmqctl on it
#   scripts/services/node.sh installed ''                  succeed if RabbitMQ is installed
#
# The node uses ten ports from PORT up. The plugin rabbitmq_management listens on the last.
# The node is killed when the process OWNER exits. With .services as DIR, ctl
# works on the shared node.
set -euo pipefail

command=$1 state=$2
shift 2
scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
for file in process rabbitmq; do
	# shellcheck source=/dev/null
	. "$scripts/$file.sh"
done
dir=$state/rabbitmq

run() {
	local owner=$1 port=$2 plugin=${3:-}
	umask 077
	mkdir -p "$dir"
	echo "$port" >"$dir/port"
	if [ "$plugin" = rabbitmq_management ]; then
		rabbitmq_config "$dir" $((port + 9))
	else
		rabbitmq_config "$dir"
		echo "[$plugin]." >"$dir/enabled_plugins"
	fi
	rabbitmq_env "$port"
	watch "$owner" $$ >/dev/null 2>&1 </dev/null &
	# With ALLOW_INPUT the script becomes the server: its pid is the node's.
	export RABBITMQ_ALLOW_INPUT=1 RABBITMQ_SERVER_START_ARGS="-noinput +S 2:2"
	# Linux shares the CPU between sessions, so busy tests cannot starve a node in its own.
	exec setsid "$rabbitmq_server"
}

# watch kills process $2 and stops its epmd when process $1 exits.
watch() {
	while kill -0 "$2"; do
		kill -0 "$1" || kill -s KILL "$2"
		sleep 1
	done
	kill -0 "$1" || rabbitmq_stop_epmd
}

case $command in
run) run "$@" ;;
installed) [ -x "$rabbitmq_server" ] ;;
end) rabbitmq_stop_epmd ;;
ctl)
	rabbitmq_env "$(cat "$dir/port")"
	exec "${rabbitmq_server%/*}/rabbitmqctl" --quiet "$@"
	;;
esac
