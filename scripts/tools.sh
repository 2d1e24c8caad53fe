#!/usr/bin/env bash
# Installs the named tools into the ignored folder bin, once per version.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# tool installs $1 at version $2 from module path $3, unless it is there.
tool() {
	if [ ! -x "bin/$1-$2" ]; then
		echo "tools     $1 $2, compiled once"
		mkdir -p bin
		GOBIN=$PWD/bin GOWORK=off go install "$3@$2"
		mv "bin/$1" "bin/$1-$2"
	fi
	ln -sf "$1-$2" "bin/$1"
}

# large_tool is tool, but prefers the build of conda-forge: compiling takes minutes.
large_tool() {
	local prefix
	if [ ! -x "bin/$1-$2" ] && command -v micromamba >/dev/null; then
		prefix=$(mktemp -d)
		if micromamba create -y -q -p "$prefix/env" -c conda-forge "$1=${2#v}" >/dev/null; then
			mkdir -p bin
			install "$prefix/env/bin/$1" "bin/$1-$2"
		fi
		rm -rf "$prefix"
	fi
	tool "$@"
}

for name in "$@"; do
	case $name in
	golangci-lint) large_tool golangci-lint v2.12.2 github.com/golangci/golangci-lint/v2/cmd/golangci-lint ;;
	actionlint) large_tool actionlint v1.7.12 github.com/rhysd/actionlint/cmd/actionlint ;;
	govulncheck) tool govulncheck v1.10.0 golang.org/x/vuln/cmd/govulncheck ;;
	apidiff) tool apidiff v0.0.0-20261211212107-2c960c75c82f golang.org/x/exp/cmd/apidiff ;;
	*) echo "tools: unknown tool $name" >&2 && exit 2 ;;
	esac
done
