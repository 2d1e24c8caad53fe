#!/bin/sh
# gotestsum calls this script after a run. It prints why tests were skipped, with a count for each reason.
# It fails if no test ran, because "go test" passes even if -run matches nothing or only skipped tests.
set -eu
trap 'rm -f "$GOTESTSUM_JSONFILE"' EXIT

# The reason for a skip is the last line that the test has logged.
awk '
	match($0, /"Package":"[^"]*","Test":"([^"\\]|\\.)*"/) {
		test = substr($0, RSTART, RLENGTH)
		if (/"Action":"skip"/) print reason[test]
		else if (sub(/.*"Output":" +[^ ]+\.go:[0-9]+: /, "") && sub(/\\n".*/, "")) reason[test] = $0
	}' "$GOTESTSUM_JSONFILE" | sort | uniq -c | sort -rn | sed -E 's/^ *([0-9]+) /skipped \1: /'

if [ "$TESTS_TOTAL" = "$TESTS_SKIPPED" ] && [ "$TESTS_ERRORS" = 0 ]; then
	echo "No test ran. Check DIR and RUN, and the reasons for any skipped tests above." >&2
	exit 1
fi
