#!/usr/bin/env bash
# Makes the commit, the tags and the archives of a release. It pushes nothing. RELEASING.md has all steps.
#
#   scripts/release.sh v0.1.0
#
# It works in a temporary clone, and changes the checkout only after every build has succeeded.
# PLATFORMS replaces the list of platforms, for example with "linux/amd64 linux/riscv64".
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

semel=github.com/semel-go/semel
addons=($(scripts/modules.sh list addons))
platforms=${PLATFORMS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64}

# These values override the maintainer's settings, which could drop the version or need a newer processor.
export GOFLAGS=-buildvcs=true GOWORK=off CGO_ENABLED=0 GOAMD64=v1 GOARM64=v8.0 LC_ALL=C

fail() {
	echo "release: $1" >&2
	exit 1
}

check_version() {
	local number='(0|[1-9][0-9]*)' tag highest
	local form="^v$number\.$number\.$number(-(alpha|beta|rc)\.$number)?\$"
	[[ $version =~ $form ]] || fail "'$version' is not a version: write it as v0.1.0 or v0.1.0-rc.1"
	[[ $version == v[01].* ]] || fail "$version needs module paths that end in /${version%%.*}: Go accepts only v0 and v1 for $semel"
	for tag in "${tags[@]}"; do
		[ -z "$(git tag --list "$tag")" ] || fail "the tag $tag exists: choose a new version"
	done

	# With "~" in place of "-", a version sort puts a candidate before its release.
	highest=$({ git tag --list 'v[01].*.*' && echo "$version"; } | tr - '~' | sort -V | tail -n 1 | tr '~' -)
	[ "$highest" = "$version" ] || fail "$version is lower than the release $highest: choose a higher version"
}

check_checkout() {
	[ "$(git rev-parse --is-shallow-repository)" = false ] || fail "this clone is shallow: run git fetch --unshallow --tags"
	[ "$(git branch --show-current)" = main ] || fail "the current branch is not main: run git switch main"
	[ -z "$(git status --porcelain --untracked-files=normal)" ] || fail "the working tree has changes: commit or remove the files that git status lists"
	awk -v entry="${version%%-*}" '$1 == "##" && $2 == entry { found = 1 } END { exit !found }' CHANGELOG.md ||
		fail "CHANGELOG.md has no entry '## ${version%%-*}': write and commit it"
	[ ! -e "$archives" ] || fail "$archives exists: remove it"
}

check_platforms() {
	local platform known
	known=$(go tool dist list)
	for platform in $platforms; do
		grep -qxF -- "$platform" <<<"$known" || fail "unknown platform $platform: go tool dist list prints the known ones"
	done
}

# clone_checkout also copies the maintainer's identity and signing settings, which may be local to the checkout.
clone_checkout() {
	local key value
	git clone -q "$checkout" "$clone"
	{ git config --get-regexp '^(user|gpg|commit|tag)\.' || true; } | while read -r key value; do
		git -C "$clone" config "$key" "${value:-true}"
	done
}

commit_and_tag() {
	local tag
	scripts/modules.sh require "$version"
	git commit -q --all --allow-empty -m "release: prepare $version" \
		-m "The other public modules require the library of the same release."
	for tag in "${tags[@]}"; do
		git tag -m "Semel $version" "$tag"
	done
}

# print_licenses prints the licenses of the code that is linked into the command. They must accompany a binary.
print_licenses() {
	local module folder file
	{
		echo "Go $(go env GOROOT)"
		go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/semel
	} | sort -u | while read -r module folder; do
		for file in "$folder"/LICEN[CS]E* "$folder"/NOTICE*; do
			[ ! -f "$file" ] || { printf '\n== %s\n\n' "$module" && cat "$file"; }
		done
	done
}

# build makes the archive for platform $1. Go takes the binary's version from the tag.
build() (
	export GOOS=${1%/*} GOARCH=${1#*/}
	local name=semel_${version#v}_${GOOS}_$GOARCH binary=$tmp/semel format=tar.gz stamped
	if [ "$GOOS" = windows ]; then
		binary=$binary.exe
		format=zip
	fi
	echo "building $name.$format"
	go build -trimpath -ldflags='-s -w' -o "$binary" ./cmd/semel
	stamped=$(go version -m "$binary" | awk '$1 == "mod" { print $3 }')
	[ "$stamped" = "$version" ] || fail "the binary for $1 has the version $stamped, not $version"

	# Unlike tar, git archive writes both formats, and records neither the maintainer's name nor the time of the build.
	print_licenses >"$tmp/THIRD_PARTY_LICENSES"
	git -c tar.umask=022 archive -o "$tmp/archives/$name.$format" \
		--add-file="$binary" --add-file="$tmp/THIRD_PARTY_LICENSES" HEAD LICENSE
)

write_checksums() (
	cd "$tmp/archives"
	if command -v sha256sum >/dev/null; then sha256sum semel_*; else shasum -a 256 semel_*; fi >SHA256SUMS
)

# adopt brings the archives, the tags and the commit into the checkout: all of them, or none.
adopt() {
	local tag refspecs=()
	for tag in "${tags[@]}"; do
		refspecs+=("refs/tags/$tag:refs/tags/$tag")
	done
	check_version
	check_checkout
	[ "$(git rev-parse HEAD)" = "$(git -C "$clone" rev-parse HEAD^)" ] || fail "main has changed during the build: start again"

	trap '' HUP INT TERM
	if ! { mkdir -p "${archives%/*}" && mv "$tmp/archives" "$archives" &&
		git fetch -q --no-tags "$clone" "${refspecs[@]}" && git merge -q --ff-only "$version^{commit}"; }; then
		git tag --delete "${tags[@]}" >/dev/null 2>&1 || true
		rm -rf "$archives"
		fail "cannot add the release to the checkout: correct the error above, and start again"
	fi
}

[ $# = 1 ] || fail "give one version, as in: scripts/release.sh v0.1.0"
version=$1
tags=("$version")
for module in "${addons[@]}"; do
	tags+=("$module/$version")
done
checkout=$PWD
archives=bin/release/$version

check_version
check_checkout
check_platforms

# A build records its version in the module cache, but this release may never be published.
cached_version=$(go env GOMODCACHE)/cache/download/$semel/@v/$version.info

tmp=$(mktemp -d)
trap 'rm -rf "$tmp" "$cached_version"' EXIT
clone=$tmp/clone
mkdir "$tmp/archives"

clone_checkout
cd "$clone"
commit_and_tag
for platform in $platforms; do
	build "$platform"
done
write_checksums
cd "$checkout"
adopt

cat <<END
$version is committed and tagged, and its archives are in $archives. Nothing is pushed.
To publish it:  git push --atomic origin main ${tags[*]}
To discard it:  git tag --delete ${tags[*]} && git reset --keep $(git rev-parse --short HEAD^) && rm -r $archives
END
