#!/usr/bin/env bash
# Installs the working tree as a user does, into empty modules outside the checkout,
# and runs the programs of README.md and docs/guides/service.md. It installs twice: from a git
# repository, and from zips. RELEASING.md explains the versions of the modules.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export LC_ALL=C GOWORK=off

semel=github.com/semel-go/semel
dependents=($(scripts/modules.sh list dependents)) # they require the library
addons=($(scripts/modules.sh list addons))

checkout=$PWD
tmp=$(mktemp -d)
trap 'chmod -R u+w "$tmp"; rm -rf "$tmp"' EXIT

# published stands for the public repository.
published=$tmp/published

fail() {
	echo "INSTALL BROKEN: $1" >&2
	exit 1
}

# quietly runs a command, and shows its output only if it fails.
quietly() {
	"$@" >"$tmp/log" 2>&1 || fail "$* in ${PWD##*/}:"$'\n'"$(grep -v '^go: downloading' "$tmp/log")"
}

# in_published ignores the user's settings of git, such as hooks and signatures.
in_published() {
	GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 git -C "$published" -c user.name=Semel -c user.email=semel@example.com "$@"
}

# version_of prints the version of commit $1.
version_of() {
	(cd "$published" && "$checkout/scripts/modversion.sh" "$1")
}

# commit_of prints the hash in pseudo-version $1. Any other version is the name of a tag.
commit_of() {
	if [[ $1 =~ -([0-9a-f]{12})$ ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
}

# commit_after commits all files a second after commit $1. Pseudo-versions sort by time, and this clock may be behind.
commit_after() {
	in_published add --all
	GIT_COMMITTER_DATE="$(($(in_published log -1 --format=%ct "$1") + 1)) +0000" in_published commit -q --allow-empty -m 'working tree'
}

# publish makes a repository with the checkout's history, and its working tree as the last commit.
publish() {
	mkdir "$published"
	in_published init -q -b main
	in_published --work-tree="$checkout" add --all
	in_published checkout-index --all --force
	if [ -e .git ] && [ "$(git rev-parse --is-shallow-repository)" = false ]; then
		git pack-objects -q --revs --stdout <<<HEAD | in_published index-pack --stdin >/dev/null
		in_published update-ref HEAD "$(git rev-parse HEAD)"
		copy_releases
	else
		invent_history
	fi
	commit_after HEAD
	tag_working_tree
}

# copy_releases gives the published repository the library's tags in the history of HEAD.
copy_releases() {
	local tag
	for tag in $(git tag --list 'v[01].*.*' --merged HEAD); do
		in_published tag "$tag" "$(git rev-parse "$tag^{commit}")"
	done
}

# tag_working_tree makes the last commit the highest release, if there are releases. Go prefers any release to a later commit.
tag_working_tree() {
	local prefix
	[ -n "$(in_published tag)" ] || return 0
	for prefix in '' "${addons[@]/%//}"; do
		in_published tag "${prefix}v1.999.0"
	done
}

# invent_history lets the dependents require the working tree, in place of a missing commit.
invent_history() {
	local module
	echo "INSTALL INCOMPLETE: this checkout lacks the git history, so the version of the library that the other modules require is not checked." \
		"For a shallow clone, run: git fetch --unshallow" >&2
	in_published commit -q -m 'working tree'
	for module in "${dependents[@]}"; do
		go -C "$published/$module" mod edit -require "$semel@$(version_of HEAD)"
	done
}

# required_version prints the version of the library that module $1 requires.
required_version() {
	local version commit
	version=$(awk -v semel="$semel" '$1 == semel { print $2 }' "$published/$1/go.mod")
	commit=$(commit_of "$version")
	in_published cat-file -e "$commit" 2>/dev/null ||
		fail "$1: go.mod requires the library at $version, which is not in the history of HEAD: run git fetch --tags, or require a commit of main"
	[ "$version" = "$(version_of "$commit")" ] ||
		fail "$1: go.mod requires the library at $version, but the version of that commit is $(version_of "$commit")"
	echo "$version"
}

# new_module enters an empty module named $1. It has the checkout's checksums in place of the checksum database.
new_module() {
	mkdir "$tmp/$1"
	cd "$tmp/$1"
	quietly go mod init "example.com/$1"
	(cd "$published" && sort -u go.sum "${addons[@]/%//go.sum}") >go.sum
}

# import_packages makes the current module import the folders $@ of Semel.
import_packages() {
	mkdir -p imports
	{
		echo 'package imports'
		printf "import _ \"$semel/%s\"\n" "$@"
	} >imports/imports.go
}

# copy_programs gives each complete program on the pages $@ a folder in the current module.
copy_programs() {
	awk '/^```/ { file = "" }
		/^package main$/ { system("mkdir program" NR); file = "program" NR "/main.go" }
		file { print > file }' "$@"
}

# run_program runs test $1 of the manual, which builds its program in the current module.
run_program() {
	quietly env -C "$checkout/suites/docs" SEMEL_TESTS=slow "$tmp/docs.test" -module "$PWD" -test.v -test.run "^$1\$"
	grep -q "^--- PASS: $1 " "$tmp/log" || fail "$1 did not run: $(cat "$tmp/log")"
}

# tidy_and_build also checks that the module has the library at version $1.
tidy_and_build() {
	local selected
	quietly go mod tidy
	quietly go build ./imports
	selected=$(go list -m -f '{{.Version}}' "$semel")
	[ "$selected" = "$1" ] || fail "${PWD##*/} has the library at $selected, not at $1"
}

# check_alone installs only module $2, from source $1. It brings the library that it requires.
check_alone() {
	local version module=$2
	version=$(required_version "$module")
	new_module "$1-${module//\//-}"
	quietly go get "$semel/$module"
	import_packages "$module"
	tidy_and_build "$version"
	quietly go mod graph
	! grep -E ' github.com/(ThreeDotsLabs/watermill-|nats-io/nats-server)' "$tmp/log" ||
		fail "$module must not require a backend of Watermill or the NATS server, which only our tests need"
}

# check_together installs all modules by their addresses, and runs the programs of the manual.
check_together() {
	local source=$1 module
	new_module "$source-all"
	quietly go get "$semel"
	for module in "${addons[@]}"; do
		quietly go get "$semel/$module"
	done
	import_packages inbox/inboxtest transports/kafka "${addons[@]}" # the README adds Kafka to its program
	copy_programs "$published/README.md" "$published/docs/guides/service.md"
	tidy_and_build "$newest"
	[ ! -e "$(go list -m -f '{{.Dir}}' "$semel")/suites" ] ||
		fail "the module from $source contains the test suites, which users do not need"
	[[ $(go mod graph) != *github.com/nats-io/nats-server* ]] ||
		fail "the modules from $source require nats-server, which only our tests need"

	GOBIN=$PWD quietly go install "$semel/cmd/semel@latest"
	[[ $(./semel version) == "semel $newest,"* ]] || fail "the command from $source is not at $newest: $(./semel version)"

	run_program TestReadme_Program
	run_program TestReadme_Kafka
	run_program TestStart_WholeService
}

check_source() {
	local module
	for module in "${dependents[@]}"; do
		check_alone "$1" "$module"
	done
	check_together "$1"
	echo "INSTALL $1 ok"
}

publish
newest=$(version_of HEAD)
go -C suites test -vet=off -c -o "$tmp/docs.test" ./docs

# A private module cache neither holds nor leaves a version of Semel. Other modules come from the shared cache, if it has them.
others=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)
export GOMODCACHE=$tmp/cache GOSUMDB=off

# That cache makes the compiler repeat its work on all dependencies. Without optimisation it is faster.
GOFLAGS=$(go env GOFLAGS)
for packages in github.com go.opentelemetry.io golang.org google.golang.org; do
	GOFLAGS+=" '-gcflags=$packages/...=-N -l -dwarf=false'"
done
export GOFLAGS

export GOPROXY=$others GONOPROXY=${semel%/*}
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$published.insteadOf GIT_CONFIG_VALUE_0=https://$semel
check_source git

# The downloads of a module cache have the form of a proxy, with the zips that a proxy would make.
mv "$GOMODCACHE/cache/download" "$tmp/zips"
go clean -modcache
export GOPROXY=file://$tmp/zips GONOPROXY=none
check_source zips
