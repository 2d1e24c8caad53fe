#!/usr/bin/env bash
# Runs "go test" with the given flags on the given packages. A failed test fails the run.
#
#   scripts/gotest.sh "./..." -race -count=1
#
# In the root folder, the packages may also include those of the module suites, such as ./suites/docs.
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

# One go command tests both modules, so that their packages share its limit -p. It cannot use
# go.work, in which other modules raise the versions of dependencies.
# The tests get the caller's GOWORK back, because they build programs in other modules.
workspace=${GOWORK:-}
if [[ " $packages" == *" ./suites/"* ]]; then
	set -- -exec "env 'GOWORK=$workspace'" "$@"
	workspace=$work/go.work
	GOWORK=$workspace go work init "$root" "$root/suites"
fi

pattern='' previous=''
for argument in "$@"; do
	[ "$previous" != -run ] || pattern=$argument
	[[ $argument != -run=* ]] || pattern=${argument#-run=}
	previous=$argument
done

# "make lint" runs vet.
status=0
GOWORK=$workspace "$root/bin/gotestsum" --format pkgname-and-test-fails --hide-summary skipped --no-color \
	--jsonfile "$work/events" --packages "$packages" -- -vet=off "$@" || status=$?
[ -z "${SEMEL_TEST_EVENTS:-}" ] || cat "$work/events" >>"$SEMEL_TEST_EVENTS" # for scripts/budget.sh

check_pattern() {
	go -C "$root" run ./internal/testkit/runpattern/check "${pattern:-.}" <"$work/events"
}

# list_skips prints the reasons that internal/testkit/services gave for skipping tests.
list_skips() {
	sed -nE 's/.*SKIPPED, PROVES NOTHING: (.*)\\n".*/\1/p' "$work/events" | sort | uniq -c |
		sed -E 's/^ *([0-9]+) /SKIPPED \1, PROVES NOTHING: /'
}

list_skips
[ "$status" != 0 ] || check_pattern || status=1
exit "$status"
