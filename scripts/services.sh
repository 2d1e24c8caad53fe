#!/usr/bin/env bash
# Manages the test services: PostgreSQL, Apache Kafka and RabbitMQ.
#
#   scripts/services.sh up      Start missing services, write .services/env.
#   scripts/services.sh down    Stop the services that up started, or only the named ones.
#   scripts/services.sh env     Print .services/env.
#   scripts/services.sh status  Print one line for each service.
#
# They listen on free loopback ports and keep their data in the ignored folder
# .services. If SEMEL_TEST_DATABASE_URL, SEMEL_TEST_KAFKA_BROKERS or SEMEL_TEST_AMQP_URL
# is set, that service is external: up only checks that it responds, and down ignores it.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
state=$root/.services
scripts=$root/scripts/services
# shellcheck source=/dev/null
. "$scripts/process.sh"

services=(postgres kafka rabbitmq)

# variable prints the name of the variable with the address of service $1.
variable() {
	case $1 in
	postgres) echo SEMEL_TEST_DATABASE_URL ;;
	kafka) echo SEMEL_TEST_KAFKA_BROKERS ;;
	rabbitmq) echo SEMEL_TEST_AMQP_URL ;;
	esac
}

# given prints the value of that variable.
given() { printenv "$(variable "$1")" || true; }

# named reports whether the environment names an external service for $1. An
# address from .services/env does not count.
named() {
	[ -n "$(given "$1")" ] && [ "$(given "$1")" != "$(cat "$state/$1/url" 2>/dev/null)" ]
}

# url prints the address that tests use for service $1.
url() {
	if named "$1"; then given "$1"; else cat "$state/$1/url"; fi
}

# load_servers loads the code that starts and stops servers. Only that code needs
# Linux and bash 5. The rest of this file must run in the bash 3.2 of macOS.
load_servers() {
	local file
	if [ "$(uname -s)" != Linux ] || ((BASH_VERSINFO[0] < 5)); then
		fail "starting services needs Linux and bash 5: run 'docker compose up --wait' and '. scripts/compose.env' first"
	fi
	for file in install postgres kafka rabbitmq; do
		# shellcheck source=/dev/null
		. "$scripts/$file.sh"
	done
}

up() {
	local name ours=() foreign=()
	for name in "${services[@]}"; do
		if named "$name"; then foreign+=("$(variable "$name")"); else ours+=("$name"); fi
	done

	if [ ${#foreign[@]} -gt 0 ]; then
		go -C "$root" run ./internal/testkit/services/ping "${foreign[@]}"
	fi
	if [ ${#ours[@]} -gt 0 ]; then
		begin_all "${ours[@]}"
	fi
	write_env
}

# begin_all installs the named services, and starts them concurrently.
begin_all() {
	local name jobs=() job failed=0
	load_servers
	install_for "$@"
	for name in "$@"; do
		begin "$name" &
		jobs+=($!)
	done
	for job in "${jobs[@]}"; do
		wait "$job" || failed=1
	done
	[ "$failed" = 0 ] || fail "a service did not start: see $state/*/out"
}

# begin starts service $1 unless it is running, and waits until it responds.
begin() {
	if alive "$1"; then
		wait_until "$1" accepts "$(cat "$state/$1/port")"
		say "$1" "is up on $(where "$1")"
		return
	fi
	mkdir -p "$state/$1"
	local began=$SECONDS
	"$1_start"
	say "$1" "started in $((SECONDS - began)) s on $(where "$1")"
}

# where prints the port of service $1, and its version if the service records one.
where() {
	printf 'port %s' "$(cat "$state/$1/port")"
	[ ! -s "$state/$1/version" ] || printf ', version %s' "$(cat "$state/$1/version")"
}

# write_env replaces .services/env atomically, for concurrent readers.
# Each address also gets the name that the command and the examples read, such as DATABASE_URL.
# SEMEL_SERVICES=required fails a test that lacks a service, instead of skipping it.
# SEMEL_SERVICES_GIVEN lets a test skip if a program is missing on this machine.
# SEMEL_TEST_SHELF lets tests leave their emptied schemas for later ones.
write_env() {
	local name value escape_quotes="s/'/'\\\\''/g" external=
	for name in "${services[@]}"; do
		value=$(url "$name" | sed "$escape_quotes")
		printf "%s='%s'\n" "$(variable "$name")" "$value" "$(variable "$name" | sed s/^SEMEL_TEST_//)" "$value"
		! named "$name" || external=1
	done >"$state/env.new"
	echo SEMEL_SERVICES=required >>"$state/env.new"
	[ -z "$external" ] || echo SEMEL_SERVICES_GIVEN=1 >>"$state/env.new"
	named postgres || echo SEMEL_TEST_SHELF=1 >>"$state/env.new"
	mv "$state/env.new" "$state/env"
}

down() {
	local name
	[ $# -gt 0 ] || set -- "${services[@]}"
	for name in "$@"; do
		[ -n "$(variable "$name")" ] || fail "unknown service $name: use one of ${services[*]}"
		if alive "$name"; then
			load_servers
			"${name}_stop"
			say "$name" "stopped"
		fi
	done
	rm -f "$state/env"
}

status() {
	local name
	for name in "${services[@]}"; do
		if named "$name"; then
			say "$name" "is external, set by $(variable "$name")"
		elif alive "$name"; then
			say "$name" "is up on $(where "$name")"
		else
			say "$name" "is down"
		fi
	done
}

usage() {
	sed -n '2,12s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"
}

case ${1:-} in
up | down)
	umask 077
	mkdir -p "$state"
	[ -w "$state" ] || fail "$state belongs to another user: remove it, or work in a checkout of your own"
	chmod 755 "$state" # the database's user must traverse it
	lock
	"$@"
	;;
env)
	[ -f "$state/env" ] || fail "the services are down: run scripts/services.sh up"
	cat "$state/env"
	;;
status) status ;;
help | -h | --help) usage ;;
*)
	usage >&2
	exit 2
	;;
esac
