#!/usr/bin/env bash
# Runs "go test" with the given flags on the given packages. A failed test is
# rerun once, alone, because parallel tests on few cores can time out. ADR 0017
# lists the failures that count even if the rerun passes.
#
#   scripts/gotest.sh "./..." -race -count=1
#   RERUN=0 scripts/gotest.sh ./inbox -run TestRun_Drain    without the rerun
#
# The run also fails if all its tests are skipped, or if an alternative of its -run pattern matches no test.
# Its last lines say which prerequisites were missing, and for how many tests.
set -euo pipefail

packages=$1
shift
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
"$root/scripts/tools.sh" gotestsum
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# By default, a program built with -race sleeps for a second when it exits.
export GORACE="atexit_sleep_ms=0 ${GORACE:-}"

# Tests build programs. Without debug information they link much faster.
GOFLAGS="-ldflags=-w $(go env GOFLAGS)"
export GOFLAGS

rerun=(--rerun-fails=1 --rerun-fails-max-failures=8 --rerun-fails-run-root-test --rerun-fails-abort-on-data-race
	--rerun-fails-report "$work/again")
[ "${RERUN:-1}" != 0 ] || rerun=(--rerun-fails=0)

pattern='' previous=''
for argument in "$@"; do
	[ "$previous" != -run ] || pattern=$argument
	[[ $argument != -run=* ]] || pattern=${argument#-run=}
	previous=$argument
done

# "make lint" runs vet.
status=0
"$root/bin/gotestsum" --format pkgname-and-test-fails --hide-summary skipped --no-color "${rerun[@]}" \
	--jsonfile "$work/events" --packages "$packages" -- -vet=off "$@" || status=$?
[ -z "${SEMEL_TEST_EVENTS:-}" ] || cat "$work/events" >>"$SEMEL_TEST_EVENTS" # for scripts/budget.sh

# failed prints the packages with a "fail" event of a test (-E) or of the whole
# package (-vE).
failed() { grep '"Action":"fail"' "$work/events" | grep "$1" '"Test":' | sed -E 's/.*"Package":"([^"]*)".*/\1/' | sort -u; }

check_first_run() {
	if grep -q 'PROMISE BROKEN' "$work/events"; then
		echo "a test reported a broken promise, although its rerun passed: see the output above" >&2
		return 1
	fi
	local package
	for package in $(comm -23 <(failed -vE) <(failed -E)); do
		echo "$package failed outside its tests: a goroutine leaked or the test binary exited" >&2
		grep -F "\"Package\":\"$package\"" "$work/events" | grep '"Action":"output"' | grep -v '"Test":' >&2
		return 1
	done
}

check_pattern() {
	go -C "$root" run ./internal/testkit/runpattern/check "${pattern:-.}" <"$work/events"
}

# list_skips prints the reasons that internal/testkit/services gave for skipping tests.
list_skips() {
	sed -nE 's/.*SKIPPED, PROVES NOTHING: (.*)\\n".*/\1/p' "$work/events" | sort | uniq -c |
		sed -E 's/^ *([0-9]+) /SKIPPED \1, PROVES NOTHING: /'
}

list_skips
[ "$status" != 0 ] || { check_first_run && check_pattern; } || status=1
[ ! -s "$work/again" ] || sed 's/^/FLAKY /' "$work/again"
exit "$status"
