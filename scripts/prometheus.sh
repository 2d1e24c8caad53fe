#!/usr/bin/env bash
# Puts prometheus and promtool into .services/tools, unless they are in PATH. It
# unpacks the distribution's packages without installing them, so no service starts.
# Then it runs its arguments, if it has any.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
tools=$root/.services/tools
for file in process install; do
	# shellcheck source=/dev/null
	. "$root/scripts/services/$file.sh"
done

found() { PATH=$tools:$PATH command -v "$1" >/dev/null; }
if found prometheus && found promtool; then
	exec "${@:-true}"
fi

otherwise="put prometheus and promtool into PATH yourself"
command -v apt-get >/dev/null || fail "this system has no apt-get: $otherwise"
say install "prometheus and promtool into .services/tools"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
pushd "$work" >/dev/null

# Newer distributions have promtool in a package of its own.
download() { apt-get -q download prometheus && { apt-get -q download promtool || true; }; }
if ! { download || { apt_get update && download; }; } >out 2>&1; then
	tail -n 20 out >&2
	fail "cannot download the package prometheus: $otherwise"
fi
for package in ./*.deb; do
	dpkg-deb --extract "$package" files
done
mkdir -p "$tools"
mv files/usr/bin/prometheus files/usr/bin/promtool "$tools/"
popd >/dev/null
"$@"
