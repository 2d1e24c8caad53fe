#!/usr/bin/env bash
# Serves or builds the documentation site. It installs the generator and Mermaid into the ignored
# folder .site, which needs Python 3.11 or newer, and npm.
#
#   scripts/site.sh serve [FLAG...]   serves the site on loopback, and rebuilds it when a page changes
#   scripts/site.sh build             builds it in .site/html, and fails on a broken link or anchor
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# The theme expects this major version.
mermaid=12.4.1
requirements=scripts/site/requirements.txt

state=$PWD/.site
for file in process install; do
	# shellcheck source=/dev/null
	. "scripts/services/$file.sh"
done

fail() {
	echo "site: $1" >&2
	exit 2
}

install_generator() {
	! cmp -s "$requirements" .site/venv/requirements.txt || return 0
	python3 -c 'import ensurepip' 2>/dev/null || install "install Python 3.11 or newer yourself" python3-venv
	python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' || fail "Zensical needs Python 3.11 or newer as python3"
	say install Zensical
	python3 -m venv --clear .site/venv
	.site/venv/bin/pip install --quiet --disable-pip-version-check --no-compile --only-binary :all: --requirement "$requirements"
	cp "$requirements" .site/venv/
}

# The package of Mermaid contains a bundle with all its dependencies, and the site needs only that file.
install_mermaid() {
	local archive=.site/mermaid-$mermaid.tgz
	if [ ! -f "$archive" ]; then
		command -v npm >/dev/null || install "install npm yourself" npm
		say install Mermaid
		npm pack --loglevel error --pack-destination .site "mermaid@$mermaid" >/dev/null
	fi
	tar -xzf "$archive" -C .site/assets --strip-components 2 package/dist/mermaid.min.js
}

case ${1:-} in
serve) arguments=("$@") ;;
build) arguments=(build --clean --strict) ;;
*) fail "usage: site.sh serve [FLAG...], or site.sh build" ;;
esac
mkdir -p .site/assets
install_generator
install_mermaid
cp scripts/site/layout.css .site/assets/
PYTHONPATH=$PWD/scripts/site PYTHONPYCACHEPREFIX=$PWD/.site/pycache exec .site/venv/bin/zensical "${arguments[@]}"
