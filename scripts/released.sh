#!/usr/bin/env bash
# Checks the tree against each release in suites/released/testdata.
# It needs no git history. The README in that package describes the records.
#
#   released.sh [api] [cli] [routes] [data]   run these checks; the default is all
#   released.sh record RELEASE DIR            record the release whose tree is in DIR
set -euo pipefail
shopt -s inherit_errexit
caller=$PWD
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export LC_ALL=C GOWORK=off

public_modules=(. inbox/inboxtest/embedded telemetry/otel telemetry/prometheus transports/sqs)
suite=$PWD/suites/released
records=$suite/testdata
apidiff=$PWD/bin/apidiff
tmp=$(mktemp -d)
database=

cleanup() {
	rm -rf "$tmp"
	drop_database
}
trap cleanup EXIT

fail() {
	echo "released: $1" >&2
	exit 2
}

# releases prints the name of each recorded release.
releases() {
	basename -a "$records"/*/
}

# verdict fails if check $1 has findings $2.
verdict() {
	[ -z "$2" ] || { printf 'RELEASED %s BROKEN\n%s\n' "$1" "$2" && exit 1; }
	echo "RELEASED $1 ok"
}

# require_lines fails check $1 unless file $3 has each line of the record $2.
require_lines() {
	sort "$2" >"$tmp/recorded"
	sort "$3" | comm -13 - "$tmp/recorded" >"$tmp/missing"
	verdict "$1" "$(sed 's/^/missing: /' "$tmp/missing")"
}

# build compiles binary $1 against the module in the current folder.
build() {
	go build -buildvcs=false -o "$tmp/$1" "${@:2}"
}

# step runs binary $2 on the database for check $1. It leaves the output in $tmp/out.
# A program finds the command semel in its PATH.
step() {
	PATH=$tmp:$PATH DATABASE_URL=$url "$tmp/$2" "${@:3}" >"$tmp/out" 2>"$tmp/log" || verdict "$1" "${*:2}: $(cat "$tmp/log")"
}

# new_database sets url to an empty database. The programs use the default schema, so they cannot share one.
new_database() {
	drop_database
	database=semel_released_$$_$RANDOM
	case $DATABASE_URL in
	*://*\?*) url="$DATABASE_URL&dbname=$database" ;;
	*://*) url="$DATABASE_URL?dbname=$database" ;;
	*) url="$DATABASE_URL dbname=$database" ;;
	esac
	psql -Xq -d "$DATABASE_URL" -c "CREATE DATABASE $database" -c "ALTER DATABASE $database SET search_path = semel"
}

drop_database() {
	[ -z "$database" ] || psql -Xq -d "$DATABASE_URL" -c "DROP DATABASE IF EXISTS $database WITH (FORCE)"
}

load_dump() {
	new_database
	psql -Xq -d "$url" -1 -v ON_ERROR_STOP=1 -o /dev/null -f "$1"
}

# commands prints a command, its flags with their kind, and its subcommands.
commands() {
	local help sub name="semel${*:+ $*}"
	help=$("$tmp/semel" "$@" -h 2>&1)
	echo "$name"
	awk -F '\t' -v name="$name" '/^  -/ { n = split($1, word, " "); print name, word[1] (n > 1 ? " VALUE" : "") }' <<<"$help"
	for sub in $(awk '/^Usage: .* COMMAND$/ { group = 1 } /^Example/ { group = 0 } group && /^  [a-z]/ { print $1 }' <<<"$help"); do
		commands "$@" "$sub"
	done
}

# export_api writes the API of the module in folder $1 to file $2.
export_api() {
	(cd "$1" && "$apidiff" -m -w "$2" "$(go list -m)")
}

# The path of an api.gz within its release is the folder of its module.
check_api() {
	local record name module current
	scripts/tools.sh apidiff
	(cd "$records" && find -- * -name api.gz | sort) >"$tmp/apis"
	while read -r record; do
		name=${record%/api.gz}
		module=$(dirname "${record#*/}")
		# Loading a module takes most of the time, so all releases share one export.
		current=$tmp/api-${module//\//-}
		[ -f "$current" ] || export_api "$module" "$current" 2>"$tmp/log" || verdict "$name api" "apidiff: $(cat "$tmp/log")"
		gzip -dc "$records/$record" >"$tmp/api"
		"$apidiff" -m -incompatible "$tmp/api" "$current" >"$tmp/changes" 2>"$tmp/log" || verdict "$name api" "apidiff: $(cat "$tmp/log")"
		# schema.Version rises with each migration.
		verdict "$name api" "$(awk '!(/^- \.\/schema\.Version: value changed from / && $NF > $(NF - 2))' "$tmp/changes")"
	done <"$tmp/apis"
}

check_cli() {
	local release
	build semel ./cmd/semel
	commands >"$tmp/commands"
	for release in $(releases); do
		require_lines "$release cli" "$records/$release/cli.txt" "$tmp/commands"
	done
}

check_routes() {
	local record
	build routes "$suite"/routes/main.go
	for record in "$records"/*/routes.txt; do
		"$tmp/routes" <"$record" >"$tmp/served"
		require_lines "$(basename "$(dirname "$record")") routes" "$record" "$tmp/served"
	done
}

check_data() {
	local release
	build semel ./cmd/semel
	for release in $(releases); do
		build program "$records/$release"/program/*.go

		load_dump "$records/$release/seed.sql"
		step "$release dump" semel migrate up
		if [ -f "$records/$release/contents.txt" ]; then
			step "$release contents" program list
			require_lines "$release contents" "$records/$release/contents.txt" "$tmp/out"
		fi
		step "$release dump" program verify
		echo "RELEASED $release dump ok"

		new_database
		step "$release program" semel migrate up
		step "$release program" program seed
		step "$release program" program verify
		echo "RELEASED $release program ok"
	done
}

# The record functions run in the tree of the release, and write into folder $1.

record_api() {
	local module
	for module in "${public_modules[@]}"; do
		[ -d "$module" ] || continue # the release is older than the module
		export_api "$module" "$tmp/api.zip"
		# apidiff ignores internal packages, which are half of its file. Status 12: there are none.
		zip -dq "$tmp/api.zip" '*/internal/*' >/dev/null || [ $? = 12 ]
		mkdir -p "$1/$module"
		gzip -9n <"$tmp/api.zip" >"$1/$module/api.gz"
	done
}

# The console exports no list of its routes. So each short string of its source is offered to its handler.
# A name with a dot is an asset, which answers any method but promises only GET.
record_routes() {
	build routes "$suite"/routes/main.go
	find console -maxdepth 1 -name '*.go' ! -name '*_test.go' -exec grep -ohE '"[a-z0-9._-]*"' {} + |
		tr -d '"' | sort -u |
		awk '{ print "GET /" $0 } !/\./ { print "POST /" $0 }' |
		"$tmp/routes" | sort >"$1/routes.txt"
}

record_data() {
	local release=$2
	build program "$records/$release"/program/*.go
	new_database
	step "$release record" semel migrate up
	step "$release record" program seed
	echo "-- made by 'released seed' at $release" >"$1/seed.sql"
	# Older versions of psql and PostgreSQL reject the lines that are removed here.
	pg_dump --no-owner -d "$url" | grep -vE '^(\\(un)?restrict |SET transaction_timeout )' >>"$1/seed.sql"

	load_dump "$1/seed.sql"
	step "$release record" program list
	cp "$tmp/out" "$1/contents.txt"
	step "$release record" program verify
}

record() {
	local release=$1 tree=$2 new=$tmp/new
	[ -d "$records/$release/program" ] || fail "$records/$release/program is missing: copy the program of the last release and extend it"
	[ "$(ls "$records/$release")" = program ] || fail "$release is recorded already, and its records never change"
	[ -n "${DATABASE_URL:-}" ] || fail "set DATABASE_URL to a PostgreSQL server on which you may create a database"
	scripts/tools.sh apidiff
	mkdir "$new"
	cd "$caller"
	cd "$tree"
	# Export data and the stacks of panics would otherwise hold the paths of this machine.
	export GOFLAGS=-trimpath

	build semel ./cmd/semel
	commands | sort >"$new/cli.txt"
	record_routes "$new"
	record_data "$new" "$release"
	record_api "$new"
	cp -R "$new/." "$records/$release"
	echo "RELEASED $release recorded"
}

if [ "${1:-}" = record ]; then
	[ $# = 3 ] || fail "usage: released.sh record RELEASE DIR"
	record "$2" "$3"
	exit
fi
[ $# -gt 0 ] || set -- api cli routes data
for check in "$@"; do
	case $check in
	api | cli | routes | data) "check_$check" ;;
	*) fail "unknown check $check" ;;
	esac
done
