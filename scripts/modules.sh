#!/usr/bin/env bash
# Lists, lints, tests and updates the modules in modules.txt. It also runs in the Bash 3.2 of macOS.
#
#   scripts/modules.sh list GROUP...             prints their folders, one on each line
#   scripts/modules.sh lint FOLDER...            lints these folders, and checks the go.mod of their modules
#   scripts/modules.sh run FOLDER COMMAND...     runs a command of tests there, with its module's script and flags
#   scripts/modules.sh check                     compares the list with the tree, go.work and the root's versions
#   scripts/modules.sh require VERSION           lets the dependents require this version of the library
#
# A group is a kind of the list, "addons" for the public modules without the root,
# or "dependents" for the addons that require the root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
export GOWORK=off

fail() {
	echo "modules: $1" >&2
	exit 1
}

rows() { grep -vE '^(#|$)' scripts/modules.txt; }

# row_of prints the row of the module that contains folder $1.
row_of() {
	local module=${1%/}
	[[ -d $module && $module != /* ]] || fail "'$1' is not a folder of the repository"
	while [ ! -f "$module/go.mod" ]; do module=$(dirname "$module"); done
	rows | awk -v module="${module#./}" '$1 == module' | grep . || fail "$module is missing in scripts/modules.txt"
}

# requirements prints the path and the version of each module that module $1 requires.
requirements() {
	awk '$1 == "require" { $0 = $2 " " $3 } $2 ~ /^v[0-9]/ { print $1, $2 }' "$1/go.mod"
}

requires_root() { requirements "$1" | grep '^github.com/semel-go/semel ' >/dev/null; }

list() {
	local group module
	for group in "$@"; do
		case $group in
		public | private | extra) rows | awk -v kind="$group" '$2 == kind { print $1 }' ;;
		addons) list public | grep -vxF . ;;
		dependents)
			for module in $(list addons); do
				! requires_root "$module" || echo "$module"
			done
			;;
		*) fail "unknown group '$group': use public, private, extra, addons or dependents" ;;
		esac
	done
}

# lint_folder starts the linter in the root if it can, with a workspace of the root and the folder's module.
# The keys of the linter's cache include the go.mod of its working directory, so from within
# each module it would analyse the library and all dependencies again.
lint_folder() {
	local folder=$1 module=$2 kind=$3
	local linter=(env GOGC=400 "$root/bin/golangci-lint" run --allow-parallel-runners) # it trades memory for time
	if [ "$kind" = extra ] || ! requires_root "$module"; then
		(cd "$folder" && "${linter[@]}" ./...)
	else
		rm -f "$work/go.work"
		GOWORK=$work/go.work go work init "$root" "$root/$module" &&
			GOWORK=$work/go.work "${linter[@]}" "./$folder/..."
	fi
}

lint() {
	local folder row module kind status=0
	scripts/tools.sh golangci-lint
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT

	# The linter caches findings with their absolute paths, and reads nolint comments from those files.
	# A cache shared with another checkout would report false findings once that checkout changes. So each
	# path has its own cache, which also serves a fresh clone at that path.
	export GOLANGCI_LINT_CACHE=${GOLANGCI_LINT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/semel/lint$root}
	for folder in "$@"; do
		row=$(row_of "$folder")
		read -r module kind _ <<<"$row"
		echo "lint      $folder"
		lint_folder "${folder%/}" "$module" "$kind" || status=1
		go -C "$module" mod tidy -diff || status=1
	done
	return "$status"
}

run() {
	local row module script flags command=("${@:2}")
	row=$(row_of "$1")
	read -r module _ script flags <<<"$row"
	[ "${script:--}" = - ] || command=("$root/scripts/$script" "${command[@]}")
	echo "test      $1"
	cd "$1"
	# shellcheck disable=SC2086 # the flags are several words
	exec "${command[@]}" $flags
}

check() {
	local file module differing
	for file in $(find . \( -name '.?*' -o -name testdata -o -path ./bin \) -prune -o -name go.mod -print); do
		row_of "$(dirname "$file")" >/dev/null
	done
	for module in $(list addons private); do
		grep -qxF "	./$module" go.work || fail "$module is missing in go.work: run go work use ./$module"
	done

	# With other versions, the suites would not test the code that the root's go.mod selects.
	differing=$({ requirements . && requirements suites; } |
		awk '$1 in root && root[$1] != $2 { printf " %s@%s", $1, root[$1] } { root[$1] = $2 }')
	[ -z "$differing" ] || fail "suites/go.mod needs the root's versions: run go -C suites get$differing"
}

require() {
	local module
	[ $# = 1 ] && [ -n "$1" ] || fail "give one version of the library"
	for module in $(list dependents); do
		go -C "$module" mod edit -require "github.com/semel-go/semel@$1"
	done
}

case ${1:-} in
list | lint | run | check | require) "$@" ;;
*) sed -n '2,11s/^# \{0,1\}//p' scripts/modules.sh >&2 && exit 2 ;;
esac
