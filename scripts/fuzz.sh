#!/usr/bin/env bash
# Runs the fuzz targets of all modules but bench sequentially, because
# Go fuzzes only one target at a time.
#
#   scripts/fuzz.sh                     each for a minute
#   FUZZ_FOR=10m scripts/fuzz.sh Stripe targets whose name contains Stripe
#
# A failing input is saved in the package's testdata/fuzz. Commit it with the
# fix to make it a regression test.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

for_each=${FUZZ_FOR:-1m}
wanted=${1:-}

mapfile -t targets < <(
	git grep --untracked -E '^func Fuzz\w+\(' -- '*_test.go' | grep -v '^bench/' |
		sed -E 's|^(.*)/[^/]+:func (Fuzz\w+)\(.*|./\1 \2|' | sort
)
chosen=()
for target in "${targets[@]}"; do
	[[ ${target#* } != *"$wanted"* ]] || chosen+=("$target")
done
[ ${#chosen[@]} -gt 0 ] || { echo "no fuzz target has $wanted in its name" >&2; exit 1; }

failed=()
for i in "${!chosen[@]}"; do
	read -r package name <<<"${chosen[i]}"
	echo "== $((i + 1)) of ${#chosen[@]}: $name in $package, for $for_each"
	# By default Go shrinks each new input for up to a minute, and tries no other meanwhile.
	GOWORK=off SEMEL_TESTS=slow go -C "$package" test -run '^$' -fuzz "^$name\$" -fuzztime "$for_each" -fuzzminimizetime 1s || failed+=("$name in $package")
done
[ ${#failed[@]} = 0 ] || { printf 'FAILED: %s\n' "${failed[@]}" >&2; exit 1; }
echo "== all ${#chosen[@]} passed"
