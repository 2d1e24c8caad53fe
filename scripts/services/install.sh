# Installs missing packages on Debian-based systems. On other systems it prints
# instructions, so the bash 3.2 of macOS must be able to load this file.

# install_for installs the missing packages of the named services.
install_for() {
	local name packages=()
	local otherwise="start PostgreSQL, Kafka and RabbitMQ yourself and set SEMEL_TEST_DATABASE_URL, SEMEL_TEST_KAFKA_BROKERS and SEMEL_TEST_AMQP_URL"
	for name in "$@"; do
		mapfile -t -O ${#packages[@]} packages < <("${name}_packages")
	done
	[ ${#packages[@]} -gt 0 ] || return 0
	no_default_cluster
	install "$otherwise" "${packages[@]}"
}

# install OTHERWISE PACKAGE... installs packages. OTHERWISE is the advice to
# print if that fails.
install() {
	local otherwise=$1 out=$state/install.out
	shift
	command -v apt-get >/dev/null || fail "this system has no apt-get to install $* with: $otherwise"
	say install "$*"
	if ! { apt_get update && apt_get install --no-install-recommends "$@"; } >"$out" 2>&1; then
		tail -n 20 "$out" >&2
		fail "cannot install $*; above is the end of $out. Run as root, or install them manually, or $otherwise"
	fi
}

# install_optional is install for a program that only some tests start. With given
# services those tests are skipped, so a failure does not stop the run.
install_optional() {
	if ! (install "$@"); then
		[ "${SEMEL_SERVICES_GIVEN:-}" = 1 ] || exit 1
		say install "continues without $2, and skips the tests that need it"
	fi
}

# apt_get runs as root, with non-interactive sudo if needed. Without systemd,
# RUNLEVEL=1 keeps packages from starting their servers.
apt_get() {
	local sudo=()
	[ "$(id -u)" = 0 ] || sudo=(sudo -n)
	"${sudo[@]}" env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
		apt-get -y -q -o DPkg::Lock::Timeout=600 "$@" 9>&-
}

# no_default_cluster keeps the postgresql package from creating and starting its
# default cluster. An existing configuration is kept.
no_default_cluster() {
	local conf=/etc/postgresql-common/createcluster.conf
	if [ "$(id -u)" = 0 ] && [ ! -e "$conf" ]; then
		mkdir -p "${conf%/*}"
		(umask 022 && echo 'create_main_cluster = false' >"$conf")
	fi
}

# maven runs Maven. The cache is in the user's home if that is writable, and
# otherwise in $state.
maven() {
	local cache=()
	[ -w "$(getent passwd "$(id -u)" | cut -d : -f 6)" ] || cache=(-Dmaven.repo.local="$state/maven")
	mvn -q -B "${cache[@]}" "$@" 9>&-
}
