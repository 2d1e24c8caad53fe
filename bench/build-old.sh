#!/usr/bin/env bash
# Builds the current benchmarks against the library at a git revision, and
# prints the path of the program.
set -euo pipefail
cd "$(dirname "$0")"
export GOWORK=off

commit=$(git rev-parse --verify --end-of-options "${1:?usage: build-old.sh REVISION}^{commit}")

oldest=43819f19
if ! git merge-base --is-ancestor "$oldest" "$commit"; then
	echo "revision $1 is too old for these benchmarks: choose $oldest or a commit that contains it" >&2
	exit 1
fi

# A stable path lets later runs use Go's build cache.
dir=${XDG_CACHE_HOME:-$HOME/.cache}/semel-bench/$commit
mkdir -p "$dir/library"
git -C .. archive "$commit" | tar -x -C "$dir/library"

# The benchmarks may need more of the test kits than an old revision has. No kit is measured.
rm -rf "$dir/library/internal/testkit"
cp -R ../internal/testkit "$dir/library/internal/"

cp go.mod go.sum "$dir"
go mod edit -replace "github.com/semel-go/semel=$dir/library" "$dir/go.mod"

# A revision without the typed packages runs their untyped forms instead.
tags=
[ -d "$dir/library/provider" ] || tags=untyped

go build -tags "$tags" -mod=mod -modfile "$dir/go.mod" -o "$dir/bench" .
echo "$dir/bench"
