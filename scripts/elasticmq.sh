#!/usr/bin/env bash
# Runs a command beside its own ElasticMQ, an emulator of Amazon SQS, which listens only on loopback.
# The command finds the address in SEMEL_TEST_SQS. Without a command, the script only installs.
# The jars come from Maven, once, into the ignored folder .services.
#
#   scripts/elasticmq.sh go -C transports/sqs test -run TestConformance
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
state=$root/.services/elasticmq
for file in process install; do
	# shellcheck source=/dev/null
	. "$root/scripts/services/$file.sh"
done
mkdir -p "$state"
lock

missing=()
command -v java >/dev/null || missing+=(default-jre-headless)
command -v mvn >/dev/null || missing+=(maven)
[ ${#missing[@]} = 0 ] || install "install Java 17 or later, and Maven" "${missing[@]}" >&2

# The copy of the list shows that a download is complete and current.
pom=$root/scripts/elasticmq/pom.xml
if ! cmp -s "$pom" "$state/pom.xml"; then
	rm -rf "$state/jars"
	maven -f "$pom" dependency:copy-dependencies -DoutputDirectory="$state/jars" >"$state/out" 2>&1 ||
		{ tail -n 20 "$state/out" >&2; fail "cannot fetch the jars of ElasticMQ"; }
	cp "$pom" "$state/pom.xml"
fi
[ $# -gt 0 ] || exit 0

server=elasticmq-$$
mkdir -p "$state/$server"
trap '! alive "$server" || stop "$server" KILL; rm -rf "${state:?}/$server"' EXIT
port=$(choose_port "$server" 19324 1)

# By default ElasticMQ listens on all interfaces. Java's second compiler would take a core from the tests.
# On a busy machine, a message of 1 MiB can take longer than the default request timeout.
# The tests' clients leave idle connections. Beyond the default of 1,024, a new one waits up to a minute.
# A FIFO queue spins while a long poll waits for its blocked group. In the default thread pool, a few
# such queues keep all requests waiting for a whole visibility timeout. This pool serves them in turn.
cat >"$state/$server/conf" <<END
rest-sqs { bind-hostname = "127.0.0.1", bind-port = $port }
rest-stats.enabled = false
generate-node-address = true
pekko.http.server.parsing.illegal-header-warnings = off
pekko.http.server.request-timeout = infinite
pekko.http.server.max-connections = 8192
pekko.actor.default-dispatcher { executor = thread-pool-executor, thread-pool-executor.fixed-pool-size = 2 }
END
java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dconfig.file="$state/$server/conf" \
	-cp "$state/jars/*" org.elasticmq.server.Main >"$state/$server/out" 2>&1 9>&- &
record_pid "$server" $!
disown
wait_until "$server" grep -qs 'started in' "$state/$server/out"
exec 9>&-

SEMEL_TEST_SQS=http://127.0.0.1:$port "$@"
