#!/usr/bin/env bash
# Checks the tree against the API, commands and routes of the last release, and the data of each release.
# The check of the API needs the git history. suites/released/README.md describes the records.
#
#   released.sh [api] [cli] [routes] [data]   run these checks; the default is all
#   released.sh record RELEASE REVISION       record a git revision as the last release
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export LC_ALL=C GOWORK=off

mapfile -t public_modules < <(scripts/modules.sh list public)
root=$PWD
suite=$root/suites/released
records=$suite/testdata
apidiff=$root/bin/apidiff
release_go=$root/internal/testkit/release/release.go # names the commit of the last release
tmp=$(mktemp -d)
work=$tmp # each background job has a folder of its own
pids=()

cleanup() {
	local pid
	for pid in $(jobs -pr); do
		kill "$pid" 2>/dev/null || true
	done
	wait
	[ ! -f "$tmp/drop.sql" ] || psql -Xq -d "$SEMEL_TEST_DATABASE_URL" -f "$tmp/drop.sql" || true
	rm -rf "$tmp"
}
trap cleanup EXIT

fail() {
	echo "released: $1" >&2
	exit 2
}

# releases_with prints the name of each release that has the record $1, the oldest first.
releases_with() {
	(cd "$records" && dirname -- */"$1") | sort -V
}

# Only the last release has records of its commands, routes and manual.
last=$(releases_with cli.txt)

# in_background starts a job, and keeps its output for await_jobs.
in_background() {
	local work=$tmp/job-${#pids[@]}
	mkdir "$work"
	"$@" >"$work/report" 2>&1 &
	pids+=($!)
}

# await_jobs prints the output of each job, and fails if one of them has failed.
await_jobs() {
	local i status=0
	for i in "${!pids[@]}"; do
		wait "${pids[i]}" || status=1
		cat "$tmp/job-$i/report"
	done
	return $status
}

# verdict fails if check $1 has findings $2.
verdict() {
	[ -z "$2" ] || { printf 'RELEASED %s BROKEN\n%s\n' "$1" "$2" && exit 1; }
	echo "RELEASED $1 ok"
}

# require_lines fails check $1 unless file $3 has each line of the record $2.
require_lines() {
	sort "$2" >"$work/recorded"
	sort "$3" | comm -13 - "$work/recorded" >"$work/missing"
	verdict "$1" "$(sed 's/^/missing: /' "$work/missing")"
}

# announced prints the code spans of the changelog's entries above the last release.
# It omits the sections Added and Fixed, which name things that stay.
announced() {
	awk -v last="$last" '
		/^## / && $0 ~ "[ (]" last "[)]?$" { found = 1; exit }
		/^###? / { omit = $2 == "Added" || $2 == "Fixed" }
		!omit { for (i = split($0, part, "`") - 1; i > 1; i -= 2) print part[i] }
		END { exit !found }' CHANGELOG.md || fail "CHANGELOG.md has no heading that ends with $last"
}

# require_announced fails check $1 for each change in file $2 that breaks the manual of the last release unannounced.
# A line of $2 has a name, a tab and its change. A name that manual.txt lacks, such as a new method of an
# interface, counts like its type. Without a type it counts as shown, as all commands and flags do.
require_announced() {
	announced >"$work/announced"
	verdict "$1" "$(awk -F '\t' '
		FILENAME == ARGV[1] { status[$1] = $2; next }
		FILENAME == ARGV[2] { announced[$0]; next }
		{ known = $1; if (!(known in status)) sub(/\.[^.]*$/, "", known) }
		!($1 in announced) && !(known in status && status[known] == "hidden") { print "`" $1 "`: " $2; broken = 1 }
		END { if (broken) print "Programs that follow the manual may use these. Undo each change, or list it in CHANGELOG.md under Unreleased:\n" \
			"write its name as above, with the backticks, in the section Changed, Removed or Upgrade steps, and say what a user must do." }
	' "$records/$last/manual.txt" "$work/announced" "$2")"
}

# build compiles binary $1 against the module in the current folder, once.
build() {
	[ -f "$tmp/$1" ] || go build -buildvcs=false -o "$tmp/$1" "${@:2}"
}

# build_program compiles the program of release $1: its own, or else the parts of the shared program up to that release.
build_program() {
	local release files=()
	if [ -d "$records/$1/program" ]; then
		files=("$records/$1"/program/*.go)
	else
		for release in $({ releases_with seed.sql && echo "$1"; } | sort -uV); do
			[ -d "$records/$release/program" ] || files+=("$records/program/$release"_*.go)
			[ "$release" != "$1" ] || break
		done
	fi
	build "program-$1" "${files[@]}"
}

# step runs binary $2 on the database for check $1. It leaves the output in $work/out.
# A program finds the command semel in its PATH.
step() {
	PATH=$tmp:$PATH DATABASE_URL=$url "$tmp/$2" "${@:3}" >"$work/out" 2>"$work/log" || verdict "$1" "${*:2}: $(cat "$work/log")"
}

# new_database sets url to an empty database. The programs use the default schema, so they cannot share one.
new_database() {
	local database=semel_released_${BASHPID}_$RANDOM
	case $SEMEL_TEST_DATABASE_URL in
	*://*\?*) url="$SEMEL_TEST_DATABASE_URL&dbname=$database" ;;
	*://*) url="$SEMEL_TEST_DATABASE_URL?dbname=$database" ;;
	*) url="$SEMEL_TEST_DATABASE_URL dbname=$database" ;;
	esac
	echo "DROP DATABASE IF EXISTS $database WITH (FORCE);" >>"$tmp/drop.sql"
	psql -Xq -d "$SEMEL_TEST_DATABASE_URL" -c "CREATE DATABASE $database" -c "ALTER DATABASE $database SET search_path = semel"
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
	awk -F '\t' -v name="$name" '/^  -[a-z]/ { n = split($1, word, " "); print name, word[1] (n > 1 ? " VALUE" : "") }' <<<"$help"
	for sub in $(awk '/^Usage: .* COMMAND$/ { group = 1 } /^Example/ { group = 0 } group && /^  [a-z]/ { print $1 }' <<<"$help"); do
		commands "$@" "$sub"
	done
}

# export_api writes the API of the module in folder $1 to file $2.
export_api() {
	(cd "$1" && "$apidiff" -m -w "$2" "$(go list -m)")
}

# api_changes converts the report of apidiff for module $1 to the input of require_announced.
# For example, "- ./inbox.(*Store).Replay: removed" gets the name inbox.Store.Replay.
api_changes() {
	awk -v top="$(basename "$(go -C "$1" list -m)")" '/^- / {
		name = substr($0, 3, index($0, ": ") - 3)
		change = substr($0, index($0, ": ") + 2)
		sub(/, method set of .*/, "", name)
		gsub(/\[[^]]*\]|[(*)]/, "", name)
		if (name ~ /^package /) sub(/ .*\//, " ", name)
		else if (!sub(/.*\//, "", name)) name = top "." name

		# schema.Version rises with each migration, and no program compares two configs with ==.
		if (name == "schema.Version" && change ~ /^value changed / && $NF > $(NF - 2)) next
		if (name ~ /Config$/ && change == "old is comparable, new is not") next
		print name "\t" change
	}'
}

# unpack_last prints the folder with the files of the last release. The upgrade tests use the same
# folder, and its constant path lets Go reuse the compiled packages.
unpack_last() {
	local commit releases=$root/.services/releases unpacked
	commit=$(sed -n 's/^const Last Commit = "\(.*\)"$/\1/p' "$release_go")
	[ -n "$commit" ] || fail "could not find the constant Last in $release_go"
	git cat-file -e "$commit^{commit}" 2>/dev/null ||
		fail "the git history lacks the release ${commit:0:8}: use a full clone, or run 'git fetch --unshallow'"
	if [ ! -d "$releases/$commit" ]; then
		mkdir -p "$releases"
		unpacked=$(mktemp -d "$releases/unpack-XXXXXX")
		git archive --prefix="$commit/" "$commit" | tar -x -C "$unpacked"
		# The move fails if a test has unpacked the same release meanwhile.
		mv "$unpacked/$commit" "$releases/" 2>/dev/null || [ -d "$releases/$commit" ]
		rm -rf "$unpacked"
	fi
	echo "$releases/$commit"
}

# check_api takes the list of modules from the release, so a removed module fails and a new one passes.
check_api() {
	local tree modules module
	tree=$(unpack_last)
	modules=$("$tree/scripts/modules.sh" list public)
	scripts/tools.sh apidiff
	: >"$tmp/changes"
	for module in $modules; do
		{
			export_api "$tree/$module" "$tmp/old-api" &&
				export_api "$module" "$tmp/new-api" &&
				"$apidiff" -m -incompatible "$tmp/old-api" "$tmp/new-api"
		} >"$tmp/report" 2>"$tmp/log" || verdict "$last api" "apidiff in $module: $(cat "$tmp/log")"
		api_changes "$module" <"$tmp/report" >>"$tmp/changes"
	done
	require_announced "$last api" "$tmp/changes"
}

# A removed command stands for its flags and subcommands, which follow it in the sorted record.
check_cli() {
	build semel ./cmd/semel
	commands | sort | comm -13 - "$records/$last/cli.txt" | awk '
		gone && index($0, gone " ") == 1 { next }
		{ gone = $0; sub(/ VALUE$/, ""); print $0 "\t" (/ -/ ? "removed, or takes a value in only one of the versions" : "removed") }' >"$tmp/changes"
	require_announced "$last cli" "$tmp/changes"
}

check_routes() {
	build routes "$suite"/routes/main.go
	"$tmp/routes" <"$records/$last/routes.txt" | comm -13 - "$records/$last/routes.txt" | sed 's/$/\tremoved/' >"$tmp/changes"
	require_announced "$last routes" "$tmp/changes"
}

# The programs mostly wait for brokers and polls, so they run beside each other and beside the other checks.
# The newest takes longest, and starts first.
check_data() {
	local release
	build semel ./cmd/semel
	for release in $(releases_with seed.sql | sort -rV); do
		build_program "$release"
		in_background check_dump "$release"
		in_background check_program "$release"
	done
}

check_dump() {
	load_dump "$records/$1/seed.sql"
	step "$1 dump" semel migrate up
	if [ -f "$records/$1/contents.txt" ]; then
		step "$1 contents" "program-$1" list
		require_lines "$1 contents" "$records/$1/contents.txt" "$work/out"
	fi
	step "$1 dump" "program-$1" verify
	echo "RELEASED $1 dump ok"
}

check_program() {
	new_database
	step "$1 program" semel migrate up
	step "$1 program" "program-$1" seed
	step "$1 program" "program-$1" verify
	echo "RELEASED $1 program ok"
}

# The record functions run in the tree of the release, and write into folder $1.

# The console exports no list of its routes. So each short string of its source is offered to its handler.
# A name with a dot is an asset, which answers any method but promises only GET.
record_routes() {
	build routes "$suite"/routes/main.go
	find console -maxdepth 1 -name '*.go' ! -name '*_test.go' -exec grep -ohE '"[a-z0-9._-]*"' {} + |
		tr -d '"' | sort -u |
		awk '{ print "GET /" $0 } !/\./ { print "POST /" $0 }' |
		"$tmp/routes" | sort >"$1/routes.txt"
}

# record_manual notes which exported names and routes the manual shows. It needs routes.txt.
record_manual() {
	local module pages packages=() method path
	mapfile -t pages < <(find README.md docs -name '*.md' ! -path 'docs/contributing/*')
	for module in "${public_modules[@]}"; do
		mapfile -t -O "${#packages[@]}" packages < <(go -C "$module" list -find -f '{{if ne .Name "main"}}{{.ImportPath}} {{.Dir}}{{end}}' ./... |
			grep -vE '^[^ ]*/internal[/ ]' | cut -d ' ' -f 2-)
	done
	build manual "$suite"/manual/main.go
	"$tmp/manual" "${pages[@]}" "${packages[@]}" >"$1/manual.txt"
	while read -r method path; do
		if grep -qE -- "$path([ ?\`\"]|\$)" "${pages[@]}"; then echo "$method $path"$'\tshown'; else echo "$method $path"$'\thidden'; fi
	done <"$1/routes.txt" >>"$1/manual.txt"
}

record_data() {
	local release=$2
	# The program imports internal packages, which Go allows only within the tree.
	cp -R "$records/program" suites/released/testdata/
	records=$PWD/suites/released/testdata build_program "$release"
	new_database
	step "$release record" semel migrate up
	step "$release record" "program-$release" seed
	echo "-- made by 'released seed' at $release" >"$1/seed.sql"
	# Older versions of psql and PostgreSQL reject the lines that are removed here.
	pg_dump --no-owner -d "$url" | grep -vE '^(\\(un)?restrict |SET transaction_timeout )' >>"$1/seed.sql"

	load_dump "$1/seed.sql"
	step "$release record" "program-$release" list
	cp "$work/out" "$1/contents.txt"
	step "$release record" "program-$release" verify
}

# require_dumped_schema fails unless the last dump has the newest migration of release $1.
require_dumped_schema() {
	local dump dumped migrations=(schema/migrations/*.up.sql)
	local newest=${migrations[-1]##*/}
	dump=$(releases_with seed.sql | tail -n 1)
	dumped=$(awk '/^\\\.$/ { rows = 0 } rows && $1 > max { max = $1 } /^COPY semel.schema_migrations / { rows = 1 } END { print max }' "$records/$dump/seed.sql")
	[ "$((10#${newest%%_*}))" -le "$dumped" ] || fail "no dump has migration $newest: add $records/program/$1_part.go for the data that it stores"
}

record() {
	local release=$1 commit new=$tmp/new has_part=false
	[ ! -e "$records/$release" ] || fail "$release is recorded already, and its records never change"
	[ "$(printf '%s\n' "$last" "$release" | sort -V | tail -n 1)" = "$release" ] || fail "the name $release must sort after $last"
	! compgen -G "$records/program/${release}_*.go" >/dev/null || has_part=true
	commit=$(git rev-parse --verify --quiet --end-of-options "$2^{commit}") || fail "the git history has no revision $2"
	git archive --prefix=tree/ "$commit" | tar -x -C "$tmp"
	cd "$tmp/tree"
	if $has_part; then
		[ -n "${SEMEL_TEST_DATABASE_URL:-}" ] || fail "set SEMEL_TEST_DATABASE_URL to a PostgreSQL server on which you may create a database"
	else
		require_dumped_schema "$release"
	fi
	mkdir "$new"
	# The stacks of panics would otherwise hold the paths of this machine.
	export GOFLAGS="${GOFLAGS:-} -trimpath"

	build semel ./cmd/semel
	commands | sort >"$new/cli.txt"
	record_routes "$new"
	record_manual "$new"
	if $has_part; then
		record_data "$new" "$release"
	fi
	cp -R "$new" "$records/$release"
	find "$records/$last" \( -name cli.txt -o -name routes.txt -o -name manual.txt -o -type d -empty \) -delete
	sed "s/^\(const Last Commit = \).*/\1\"$commit\"/" "$release_go" >"$tmp/release.go"
	cp "$tmp/release.go" "$release_go"
	echo "RELEASED $release recorded: $(cd "$new" && echo *.*)"
}

if [ "${1:-}" = record ]; then
	[ $# = 3 ] || fail "usage: released.sh record RELEASE REVISION"
	record "$2" "$3"
	exit
fi
[ $# -gt 0 ] || set -- data api cli routes
for check in "$@"; do
	case $check in
	api | cli | routes | data) "check_$check" ;;
	*) fail "unknown check $check" ;;
	esac
done
await_jobs
