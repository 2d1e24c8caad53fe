# Processes and ports. Each service has these files in .services/NAME: pid (with
# the process's start time), port, url, and out (its output).

say() { printf '%-9s %s\n' "$1" "$2"; }

fail() {
	printf 'services: %s\n' "$*" >&2
	exit 1
}

# lock serializes up and down across this user's checkouts, so that they choose
# different ports. Servers start with 9>&- so that they do not inherit the lock.
lock() {
	command -v flock >/dev/null || return 0 # not Linux: nothing is started
	exec 9>"${TMPDIR:-/tmp}/semel-services-$(id -u).lock"
	flock -w 600 9 || fail "another services.sh has been busy for ten minutes"
}

# start_time prints when process $1 started, in ticks since boot. It fails for
# an exited process, including a zombie, which may never be reaped.
start_time() {
	local stat
	stat=$(cat "/proc/$1/stat" 2>/dev/null) || return 1
	# shellcheck disable=SC2086 # the fields after the command's name, split
	set -- ${stat##*) }
	[ "$1" != Z ] && echo "${20}"
}

# record_pid records process $2 as service $1.
record_pid() { echo "$2 $(start_time "$2")" >"$state/$1/pid"; }

# alive reports whether the process of service $1 still runs. It also compares
# the start time, because pids are reused after a reboot.
alive() {
	local pid started
	read -r pid started 2>/dev/null <"$state/$1/pid" && [ "$(start_time "$pid")" = "$started" ]
}

accepts() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# choose_port prints the first of $3 consecutive free ports. It searches in
# steps of 10, from the previous port of service $1 or else from $2.
choose_port() {
	local base=$2 i
	[ -s "$state/$1/port" ] && base=$(cat "$state/$1/port")
	while :; do
		for ((i = 0; i < $3; i++)); do
			accepts $((base + i)) && break
		done
		[ "$i" = "$3" ] && break
		base=$((base + 10))
		[ "$base" -lt 32000 ] || fail "$1: no free port from $2 up"
	done
	echo "$base"
}

# wait_until repeats the check $2... until it succeeds, for at most 3 minutes.
# It fails immediately if service $1 exits.
wait_until() {
	local name=$1 deadline=$((SECONDS + 180))
	shift
	until "$@"; do
		if ! alive "$name" || [ "$SECONDS" -ge "$deadline" ]; then
			tail -n 20 "$state/$name/out" >&2
			fail "$name did not come up; above is the end of $state/$name/out"
		fi
		sleep 0.05
	done
}

# stop sends signal $2 to service $1 and waits until it is gone.
stop() {
	local pid deadline=$((SECONDS + 30))
	pid=$(cut -d ' ' -f 1 "$state/$1/pid")
	kill -s "$2" "$pid"
	while alive "$1"; do
		[ "$SECONDS" -lt "$deadline" ] || kill -s KILL "$pid" 2>/dev/null || true
		sleep 0.05
	done
	rm -f "$state/$1/pid"
}
