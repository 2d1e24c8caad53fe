#!/usr/bin/env bash
# Runs "make test-full" and checks its budget: time, slowest package, peak memory.
#
#   scripts/budget.sh             on a quiet machine
#   scripts/budget.sh busy        beside two busy loops
#   scripts/budget.sh slow-disk   in a database that delays every commit by 2 ms
#
# Conditions can be combined. The time limits apply only without a condition.
# They assume two cores, and a build cache that an earlier run has filled.
# Memory is the proportional set size of make and its descendants, sampled every
# second. It excludes the services.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

max_seconds=600 max_package_seconds=240 max_megabytes=1500

work=$(mktemp -d)
background=() database=
clean_up() {
	[ ${#background[@]} = 0 ] || kill "${background[@]}" 2>/dev/null || true
	[ -z "$database" ] || sql "DROP DATABASE IF EXISTS $database WITH (FORCE)"
	rm -rf "$work"
}
trap clean_up EXIT

make services-up
cp .services/env "$work/env"
url=$(. "$work/env" && echo "$SEMEL_TEST_DATABASE_URL")
sql() { psql -Xq "$url" -c "$1"; }

busy_loop() {
	while :; do :; done &
	background+=($!)
}

# slow_disk uses a database of its own, so the server's settings stay as they
# are. PGOPTIONS would not pass through PgBouncer.
slow_disk() {
	[[ $url =~ ^(postgres(ql)?://[^/?]*)[^?]*(.*)$ ]] || { echo "budget: slow-disk needs SEMEL_TEST_DATABASE_URL as a URL" >&2 && exit 2; }
	database=semel_slow_disk_$$
	printf 'SEMEL_TEST_DATABASE_URL=%q\n' "${BASH_REMATCH[1]}/$database${BASH_REMATCH[3]}" >>"$work/env"
	sql "CREATE DATABASE $database"
	sql "ALTER DATABASE $database SET commit_delay = 2000; ALTER DATABASE $database SET commit_siblings = 0"
}

# megabytes prints the memory of this script's descendants.
megabytes() {
	ps -e -o pid=,ppid= | awk -v root=$$ '
		{ parent[$1] = $2 }
		END {
			for (pid in parent) {
				for (p = pid; p != root && p in parent; p = parent[p]);
				if (p == root) print "/proc/" pid "/smaps_rollup"
			}
		}' | { xargs cat 2>/dev/null || true; } | awk '/^Pss:/ { kb += $2 } END { print int(kb / 1024) }'
}

for condition in "$@"; do
	case $condition in
	busy) busy_loop && busy_loop ;;
	slow-disk) slow_disk ;;
	*) echo "budget: unknown condition $condition: use busy or slow-disk" >&2 && exit 2 ;;
	esac
done

while megabytes; do sleep 1; done >"$work/memory" &
background+=($!)
SECONDS=0
SEMEL_TEST_EVENTS=$work/events make -o services-up test-full SERVICES_ENV="$work/env"
seconds=$SECONDS

peak=$(sort -n "$work/memory" | tail -n 1)
read -r package_seconds package < <(sed -nE 's/.*"Package":"([^"]*)","Elapsed":([0-9]+).*/\2 \1/p' "$work/events" | sort -n | tail -n 1)
echo "BUDGET seconds=$seconds slowest=${package#*/semel/} slowest_seconds=$package_seconds peak_mb=$peak (${*:-quiet})"

status=0
below() { [ "$2" -lt "$3" ] || { echo "budget: $1 is $2, the limit is $3" >&2 && status=1; }; }
below peak_mb "$peak" "$max_megabytes"
if [ $# = 0 ]; then
	below seconds "$seconds" "$max_seconds"
	below slowest_seconds "$package_seconds" "$max_package_seconds"
fi
exit "$status"
