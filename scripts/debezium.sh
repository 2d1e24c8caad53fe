#!/usr/bin/env bash
# Builds Debezium's embedded engine for the stage test-debezium of CI, and prints its class
# path. The jars come from Maven, once, into the ignored folder .services.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

root=$PWD
state=$root/.services/debezium
for file in process install; do
	# shellcheck source=/dev/null
	. "scripts/services/$file.sh"
done
mkdir -p "$state"

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
[ ${#missing[@]} = 0 ] || install "install JDK 17 or later, and Maven" "${missing[@]}" >&2

# The copy of the list shows that a download is complete and current.
if ! cmp -s scripts/debezium/pom.xml "$state/pom.xml"; then
	rm -rf "$state/jars"
	maven -f scripts/debezium/pom.xml dependency:copy-dependencies -DoutputDirectory="$state/jars" >"$state/out" 2>&1 ||
		{ tail -n 20 "$state/out" >&2; fail "cannot fetch the jars of Debezium"; }
	cp scripts/debezium/pom.xml "$state/pom.xml"
fi
javac -proc:none -cp "$state/jars/*" -d "$state/classes" scripts/debezium/Publish.java >&2
echo "$state/classes:$state/jars/*"
