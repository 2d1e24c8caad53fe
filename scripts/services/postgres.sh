# PostgreSQL, from SEMEL_TEST_POSTGRES_BIN, PATH or the distribution. It refuses to
# run as root, so under root the server runs as uid 65534.

postgres_bin() {
	local dir
	for dir in "${SEMEL_TEST_POSTGRES_BIN:-/none}" "$(dirname "$(readlink -f "$(command -v initdb || echo /none/initdb)")")" $(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -rV); do
		if [ -x "$dir/initdb" ] && [ -x "$dir/postgres" ]; then
			echo "$dir"
			return
		fi
	done
	return 1
}

postgres_packages() {
	{ postgres_bin && command -v psql; } >/dev/null || echo postgresql
}

# exec_unprivileged replaces this shell with a command run as the database's
# user. It clears the environment and changes to /, which that user can access.
exec_unprivileged() {
	local as=()
	[ "$(id -u)" != 0 ] || as=(setpriv --reuid=65534 --regid=65534 --clear-groups)
	cd /
	exec 9>&-
	exec "${as[@]}" env -i PATH="$PATH" HOME=/nonexistent LC_ALL=C TZ=UTC "$@"
}

unprivileged() { (exec_unprivileged "$@"); }

# accessible_dir creates folder $1 if needed and prints its real path. If the
# database's user cannot reach $1, it is a link to a folder under /tmp.
accessible_dir() {
	if [ ! -d "$1" ]; then
		rm -f "$1" # a dangling link
		chmod 755 "${1%/*}"
		if unprivileged test -x "${1%/*}"; then
			mkdir "$1"
		else
			ln -s "$(mktemp -d /tmp/semel-postgres.XXXXXX)" "$1"
		fi
		[ "$(id -u)" != 0 ] || chown 65534:65534 "$(readlink -f "$1")"
	fi
	readlink -f "$1"
}

# postgres_verifier reads a password and prints its SCRAM verifier with 1000
# iterations, the fewest that lib/pq accepts. The default of 4096 slows down every connection
# under -race, and a random password needs no stretching. Without Python the default applies.
postgres_verifier() {
	python3 -c '
import base64, hashlib, hmac, os, sys
salt = os.urandom(16)
salted = hashlib.pbkdf2_hmac("sha256", sys.stdin.buffer.read(), salt, 1000)
stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
server = hmac.digest(salted, b"Server Key", "sha256")
print("SCRAM-SHA-256$1000:%s$%s:%s" % tuple(base64.b64encode(b).decode() for b in (salt, stored, server)))'
}

# postgres_create makes the cluster in folder $1, with a password of its own.
postgres_create() {
	local bin=$2 password=$state/postgres/password file
	find "$1" -mindepth 1 -delete
	od -An -N12 -tx1 /dev/urandom | tr -d ' \n' >"$password"
	file=$(mktemp)
	postgres_verifier <"$password" >"$file" 2>/dev/null || cp "$password" "$file"
	[ "$(id -u)" != 0 ] || chown 65534 "$file"
	unprivileged "$bin/initdb" -D "$1" -U postgres --encoding=UTF8 --locale=C \
		--auth=scram-sha-256 --pwfile="$file" >"$state/postgres/out" 2>&1 ||
		{ tail -n 20 "$state/postgres/out" >&2; rm -f "$file"; fail "cannot create a database in $1"; }
	rm -f "$file"
}

# postgres_clear removes the child processes and the pid file of a killed
# server. The file would block the next start while the pid is a zombie.
postgres_clear() {
	local cwd pid
	for cwd in /proc/[0-9]*/cwd; do
		pid=${cwd#/proc/}
		[ "$(readlink "$cwd" 2>/dev/null)" != "$1" ] || kill -s KILL "${pid%/cwd}" 2>/dev/null || true
	done
	rm -f "$1/postmaster.pid"
}

# postgres_data prints the real path of data folder $1. If SEMEL_POSTGRES_PARENT is
# set, a new data folder is a link into that folder. CI names one in memory.
postgres_data() {
	if [ ! -d "$1" ] && [ -n "${SEMEL_POSTGRES_PARENT:-}" ]; then
		ln -sfn "$(mktemp -d "$SEMEL_POSTGRES_PARENT/postgres.XXXXXX")" "$1"
		[ "$(id -u)" != 0 ] || chown 65534:65534 "$(readlink -f "$1")"
	fi
	accessible_dir "$1"
}

# postgres_start passes its arguments to the server.
postgres_start() {
	local bin data port dir=$state/postgres
	bin=$(postgres_bin)
	data=$(postgres_data "$dir/data")
	# Data of another major version, or with another superuser, is unusable. It is only test data.
	grep -qs '^postgres://postgres:' "$dir/url" || rm -f "$dir/password"
	[[ -s $dir/password && -s $data/PG_VERSION && $("$bin/postgres" -V) == *") $(<"$data/PG_VERSION")"[!0-9]* ]] || postgres_create "$data" "$bin"
	postgres_clear "$data"
	port=$(choose_port postgres 15499 1)
	echo "$port" >"$dir/port"
	echo "postgres://postgres:$(cat "$dir/password")@127.0.0.1:$port/postgres?sslmode=disable" >"$dir/url"
	# Sized for a small test machine. fsync stays on: the benchmarks need it.
	exec_unprivileged setsid "$bin/postgres" -D "$data" -p "$port" \
		-c listen_addresses=127.0.0.1 -c unix_socket_directories= \
		-c max_connections=500 -c shared_buffers=256MB -c max_wal_size=2GB -c wal_level=logical \
		-c log_checkpoints=off -c log_min_error_statement=panic "$@" \
		>>"$dir/out" 2>&1 </dev/null &
	record_pid postgres $!
	wait_until postgres postgres_ready "$data"
}

# postgres_ready reads the pid file like pg_ctl. Some packages lack pg_isready.
postgres_ready() { [[ $(sed -n 8p "$1/postmaster.pid" 2>/dev/null) == ready* ]]; }

# INT is the fast shutdown: it does not wait for clients.
postgres_stop() { stop postgres INT; }
