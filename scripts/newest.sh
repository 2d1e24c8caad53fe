#!/usr/bin/env bash
# Runs the quick tests with the newest dependencies, in a temporary copy of the working tree.
# go.mod names only the minimum versions, and a user's program may select any later one.
# The arguments go to make test, so they can narrow the tests: scripts/newest.sh DIR=inbox RUN=TestReplay
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export GOWORK=off

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
tar -cf - --exclude=./.git --exclude=./.services --exclude=./.site --exclude=./.cache --exclude=./bin . | tar -xf - -C "$copy"
cd "$copy"

go version
go get -t -u ./... # prints each upgrade
go mod tidy
make test "$@"
