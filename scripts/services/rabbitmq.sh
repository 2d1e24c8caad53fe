# RabbitMQ: a local node with its own epmd. The build comes from
# conda-forge, or from the distribution where micromamba is missing.
# SEMEL_RABBITMQ=distribution chooses the distribution's build in any case.

rabbitmq_series=4.2
rabbitmq_prefix=${scripts%/scripts/services}/.services/rabbitmq-$rabbitmq_series

rabbitmq_from_conda() {
	[ "${SEMEL_RABBITMQ:-}" != distribution ] && { [ -e "$rabbitmq_prefix/installed" ] || command -v micromamba >/dev/null; }
}

if rabbitmq_from_conda; then
	rabbitmq_server=$rabbitmq_prefix/lib/rabbitmq/sbin/rabbitmq-server
else
	rabbitmq_server=/usr/lib/rabbitmq/bin/rabbitmq-server # the one in PATH changes user and folder
fi

rabbitmq_packages() {
	rabbitmq_from_conda || [ -x "$rabbitmq_server" ] || echo rabbitmq-server
}

# rabbitmq_fetch installs the build of conda-forge. Such an installation cannot
# be moved into place, so a file marks it as complete.
rabbitmq_fetch() {
	local out=$state/rabbitmq/out
	rabbitmq_from_conda && [ ! -e "$rabbitmq_prefix/installed" ] || return 0
	say install "RabbitMQ $rabbitmq_series from conda-forge"
	rm -rf "$rabbitmq_prefix"
	micromamba create -y -q -p "$rabbitmq_prefix" -c conda-forge "rabbitmq-server=$rabbitmq_series" >"$out" 2>&1 9>&- ||
		{ tail -n 20 "$out" >&2; fail "cannot install RabbitMQ: set SEMEL_RABBITMQ=distribution, or SEMEL_TEST_AMQP_URL"; }
	touch "$rabbitmq_prefix/installed"
}

# rabbitmq_version reads the version from the name of the server's own plugin.
rabbitmq_version() {
	local plugin
	plugin=$(echo "$(dirname "$(readlink -f "$rabbitmq_server")")"/../plugins/rabbit-[0-9]*)
	echo "${plugin##*/rabbit-}"
}

# rabbitmq_env sets the environment of the node on port $1. Port $1+1 is for
# peers, +2 for epmd, +3 to +8 for CLI tools, and +9 for the management API.
rabbitmq_env() {
	local dir=$state/rabbitmq
	! rabbitmq_from_conda || export PATH=$rabbitmq_prefix/bin:$PATH
	export HOME=$dir/home LC_ALL=C.UTF-8
	export ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$(($1 + 2))
	export RABBITMQ_NODENAME=semel@localhost
	export RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_NODE_PORT=$1 RABBITMQ_DIST_PORT=$(($1 + 1))
	export RABBITMQ_CTL_DIST_PORT_MIN=$(($1 + 3)) RABBITMQ_CTL_DIST_PORT_MAX=$(($1 + 8))
	export RABBITMQ_CONF_ENV_FILE=/dev/null
	export RABBITMQ_CONFIG_FILE=$dir/rabbitmq.conf RABBITMQ_ADVANCED_CONFIG_FILE=$dir/advanced.config
	export RABBITMQ_ENABLED_PLUGINS_FILE=$dir/enabled_plugins RABBITMQ_GENERATED_CONFIG_DIR=$dir/conf
	# One version cannot always open the data of another.
	RABBITMQ_MNESIA_BASE=$dir/data-$(rabbitmq_version)
	export RABBITMQ_MNESIA_BASE RABBITMQ_LOG_BASE=$dir/log RABBITMQ_PID_FILE=$dir/beam.pid
	unset RABBITMQ_LOGS
}

# rabbitmq_config writes a node's configuration into folder $1. Port $2, if
# given, enables the management API. That API counts every message, so the node
# shared by tests and benchmarks runs without it.
rabbitmq_config() {
	mkdir -p "$1/home"
	cat >"$1/rabbitmq.conf" <<-END
		loopback_users = none
		log.console = false
		vm_memory_high_watermark.absolute = 2GB
		disk_free_limit.absolute = 50MB
	END
	echo '[].' >"$1/enabled_plugins"
	if [ -n "${2:-}" ]; then
		printf 'management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = %s\n' "$2" >>"$1/rabbitmq.conf"
		echo '[rabbitmq_management].' >"$1/enabled_plugins"
	fi
	echo '[{kernel, [{inet_dist_use_interface, {127,0,0,1}}]}].' >"$1/advanced.config"
}

rabbitmq_start() {
	local dir=$state/rabbitmq port
	rabbitmq_fetch
	rabbitmq_version >"$dir/version"
	rabbitmq_stop_epmd # a killed node's epmd would hold one of the ports
	port=$(choose_port rabbitmq 15791 10)
	echo "$port" >"$dir/port"
	echo "amqp://guest:guest@127.0.0.1:$port/" >"$dir/url"
	rabbitmq_config "$dir"
	(
		rabbitmq_env "$port"
		# With ALLOW_INPUT the script becomes the server: its pid is the node's.
		export RABBITMQ_ALLOW_INPUT=1 RABBITMQ_SERVER_START_ARGS="-noinput +S 2:2"
		exec setsid "$rabbitmq_server" >>"$dir/out" 2>&1 </dev/null 9>&-
	) &
	record_pid rabbitmq $!
	wait_until rabbitmq accepts "$port"
}

rabbitmq_stop() {
	stop rabbitmq TERM
	rabbitmq_stop_epmd
}

# rabbitmq_stop_epmd stops epmd, Erlang's name server, which outlives its node.
# It does nothing while a node is running.
rabbitmq_stop_epmd() {
	[ -s "$state/rabbitmq/port" ] || return 0
	(
		rabbitmq_env "$(cat "$state/rabbitmq/port")"
		epmd -kill >/dev/null 2>&1 9>&- || true
	)
}
