#!/usr/bin/env bash
# Builds the current benchmarks against the library at a git revision, and
# prints the path of the program.
set -euo pipefail
cd "$(dirname "$0")"
export GOWORK=off

commit=$(git rev-parse --verify --end-of-options "${1:?usage: build-old.sh REVISION}^{commit}")

# A stable path lets later runs use Go's build cache.
dir=${XDG_CACHE_HOME:-$HOME/.cache}/semel-bench/$commit
mkdir -p "$dir/library"
git -C .. archive "$commit" | tar -x -C "$dir/library"

# The benchmarks import test kits, which an old revision has elsewhere. No kit is measured.
rm -rf "$dir/library/internal/testkit"
cp -R ../internal/testkit "$dir/library/internal/"

cp go.mod go.sum "$dir"
go mod edit -replace "github.com/semel-go/semel=$dir/library" "$dir/go.mod"
tags=
[[ -e $dir/library/handler/batch.go ]] || tags=nobatch
[[ -e $dir/library/handler/sqltx ]] || tags+=,nosqltx
[[ -e $dir/library/inbox/repair ]] || tags+=,norepair
[[ -e $dir/library/inbox/repair/erase.go ]] || tags+=,noerase
[[ -e $dir/library/outbox/replication ]] || tags+=,nocdc
[[ -e $dir/library/story ]] || tags+=,nostory
[[ -e $dir/library/inbox/timer.go ]] || tags+=,notimers
[[ -e $dir/library/service.go ]] || tags+=,noservice
[[ -e $dir/library/transports/kafka/buckets.go ]] || tags+=,nobuckets
grep -rqs '^func Queued(' "$dir/library/handler" || tags+=,noqueued
grep -rqs '^type HeldPolicy ' "$dir/library/inbox" || tags+=,nolines
go build -tags "$tags" -mod=mod -modfile "$dir/go.mod" -o "$dir/bench" .
echo "$dir/bench"
