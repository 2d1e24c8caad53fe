#!/usr/bin/env bash
# Rehearses the next release in a temporary clone of the working tree, and installs it as a user does.
# The checkout gets no tag, and the module cache no version of Semel. PLATFORMS narrows the builds.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export LC_ALL=C GOWORK=off

# The user's settings of git, such as hooks and signatures, do not apply.
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1

semel=github.com/semel-go/semel
dependents=($(scripts/modules.sh list dependents)) # they require the library
addons=($(scripts/modules.sh list addons))
host=$(go env GOHOSTOS)/$(go env GOHOSTARCH)
others=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)

checkout=$PWD
tmp=$(mktemp -d)
trap 'chmod -R u+w "$tmp"; rm -rf "$tmp"' EXIT
clone=$tmp/clone

fail() {
	echo "RELEASE BROKEN: $1" >&2
	exit 1
}

# quietly runs a command, and shows its output only if it fails.
quietly() {
	"$@" >"$tmp/log" 2>&1 || fail "$*:"$'\n'"$(cat "$tmp/log")"
}

# enter_clone enters a clone with the checkout's history and tags, and its working tree as the last commit.
enter_clone() {
	[ "$(git rev-parse --is-shallow-repository)" = false ] || fail "this clone is shallow: run git fetch --unshallow --tags"
	git clone -q --no-checkout -c user.name=Semel -c user.email=semel@example.com "$checkout" "$clone"
	cd "$clone"
	git update-ref refs/heads/main HEAD
	git symbolic-ref HEAD refs/heads/main
	git --work-tree="$checkout" add --all
	git checkout-index --all --force
	git commit -q --allow-empty -m 'working tree'
}

# next_version prints the minor version after the highest release.
next_version() {
	{ echo v0.0.0 && git tag --list 'v[01].*.*'; } | sort -V | awk -F . 'END { print $1 "." $2 + 1 ".0" }'
}

# state prints everything that a release changes.
state() {
	git for-each-ref
	git status --porcelain
	[ ! -d bin/release ] || ls bin/release
}

# refuses checks that release.sh fails with the text $1 for the remaining arguments, and changes nothing.
refuses() {
	local want=$1 before
	shift
	before=$(state)
	! scripts/release.sh "$@" >"$tmp/log" 2>&1 || fail "release.sh $* succeeded, but should fail with: $want"
	grep -qF -- "$want" "$tmp/log" || fail "release.sh $* should fail with '$want', but printed: $(cat "$tmp/log")"
	[ "$(state)" = "$before" ] || fail "release.sh $* failed with '$want', but changed the checkout"
}

check_refusals() {
	local malformed
	refuses 'give one version'
	for malformed in '' 0.1.0 v0.1 v0.01.0 v0.1.0+build v0.1.0-rc.01 'v0.1.0 ' --help; do
		refuses 'is not a version' "$malformed"
	done
	refuses 'module paths that end in /v2' v2.0.0
	refuses 'CHANGELOG.md has no entry' v1.998.0
	PLATFORMS=linux/abacus refuses 'unknown platform' "$version"

	git tag "telemetry/otel/$version"
	refuses "the tag telemetry/otel/$version exists" "$version"
	quietly git tag --delete "telemetry/otel/$version"

	echo >>README.md
	refuses 'working tree has changes' "$version"
	git checkout -q README.md

	touch untracked.go
	refuses 'working tree has changes' "$version"
	rm untracked.go

	git switch -q -c topic
	refuses 'not main' "$version"
	git switch -q main
	echo "RELEASE refusals ok"
}

# check_failures lets the second build fail, and then the last step.
check_failures() {
	echo 'import _ "embed"' >cmd/semel/broken_windows.go
	git add --all
	git commit -q -m 'break one platform'
	PLATFORMS="$host windows/amd64" refuses broken_windows.go "$version"
	git reset -q --hard HEAD^

	touch .git/index.lock
	PLATFORMS=$host refuses 'cannot add the release' "$version"
	rm .git/index.lock
	echo "RELEASE failures ok"
}

# check_command checks the version that the binary $1 prints.
check_command() {
	[[ $("$1" version) == "semel $version,"* ]] || fail "$1 is not at $version: $("$1" version)"
}

check_release() {
	local sha256=(shasum -a 256)
	! command -v sha256sum >/dev/null || sha256=(sha256sum)

	scripts/release.sh "$version" | grep '^building'
	[ -z "$(git status --porcelain)" ] || fail "the release left changes in the working tree"
	[ "$(git rev-parse HEAD)" = "$(git rev-parse "$version^{commit}")" ] || fail "main is not at $version"
	(cd "bin/release/$version" && "${sha256[@]}" -c SHA256SUMS)
	tar -xzf "bin/release/$version/semel_${version#v}_${host/\//_}.tar.gz" -C "$tmp"
	check_command "$tmp/semel"

	refuses "the tag $version exists" "$version"
	refuses "lower than the release $version" "$version-rc.1"
	echo "RELEASE $version ok"
}

# user_go runs Go with a private module cache, and with the clone in place of the public repository.
# With the flags of the release, it reuses the compiled dependencies.
user_go() {
	GOMODCACHE=$tmp/cache GOSUMDB=off GOPROXY=$others GONOPROXY=${semel%/*} GOFLAGS=-trimpath CGO_ENABLED=0 GOBIN=$tmp/bin \
		GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$clone.insteadOf GIT_CONFIG_VALUE_0=https://$semel go "$@"
}

# check_module installs module $1 alone, at the tag. It must bring no other version of Semel.
check_module() (
	cd "$(mktemp -d "$tmp/user.XXXXXX")"
	quietly user_go mod init example.com/user
	echo "package user; import _ \"$1\"" >user.go
	quietly user_go get "$1@$version"
	quietly user_go build .
	awk -v semel="$semel" -v version="$version" 'index($1, semel) == 1 && $2 != version { exit 1 }' go.mod ||
		fail "$1@$version brings another version of Semel: $(grep -F "$semel" go.mod)"
)

check_installation() {
	local module
	quietly user_go install "$semel/cmd/semel@$version"
	check_command "$tmp/bin/semel"
	for module in "$semel" "${addons[@]/#/$semel/}"; do
		check_module "$module"
	done
	echo "RELEASE installation ok"
}

# check_requirements checks that each dependent requires the library at version $1, and that the
# go.mod of our own modules, which may import a dependent, needs no update for that.
check_requirements() {
	local module
	for module in "${dependents[@]}"; do
		[ "$(go -C "$module" list -m -f '{{.Version}}' "$semel")" = "$1" ] || fail "$module does not require the library at $1"
		quietly go -C "$module" mod tidy -diff
	done
	for module in $(scripts/modules.sh list private extra); do
		quietly go -C "$module" list -m all
	done
}

# check_afterwards checks that development can go on: with scripts/install.sh, and with the recipe of RELEASING.md.
check_afterwards() {
	local ours theirs
	check_requirements "$version"

	git commit -q --allow-empty -m 'a later change'
	ours=$(scripts/modversion.sh main)
	theirs=$(cd "$tmp" && user_go list -m -f '{{.Version}}' "$semel@main")
	[ "$ours" = "$theirs" ] || fail "modversion.sh prints $ours for a later commit, but Go calls it $theirs"

	scripts/install.sh

	scripts/modules.sh require "$ours"
	check_requirements "$ours"
	echo "RELEASE afterwards ok"
}

enter_clone
version=$(next_version)
printf '\n## %s\n' "$version" >>CHANGELOG.md
git commit -q --all -m 'changelog entry'

check_refusals
check_failures
check_release
check_installation
check_afterwards
