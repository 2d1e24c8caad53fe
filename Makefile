# "make help" lists the targets. .ci/run combines them into the stages of CI.

SHELL := bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# DIR narrows make test, test-full and lint to some folders and their subfolders, and RUN to some
# tests. FLAGS are further flags for go test, for the benchmarks, or for the server of make docs:
#
#   make test-full DIR=inbox RUN=TestReplay_Twice FLAGS=-race
DIR   =
RUN   ?=
FLAGS =

# The MaxBatch of consumers in the tests, in make mutants and in make chaos. Empty means 1,
# and both 1 and 10 in TestModel, TestCut_Run and TestChaos.
BATCH ?=
export SEMEL_TEST_BATCH := $(BATCH)

# The deliberate bugs for make mutants, separated by commas, or one for make mixed, chaos and soak.
MUTANT ?=

# For make chaos: N is the number of consumer kills, and EVENTS the number of events that are
# published while relays are killed. 0 skips that part. POINT and BROKER narrow the run, and
# ENGINE is the engine of the relays: polling or replication.
N      ?= 300
EVENTS ?= 100000
POINT  ?=
BROKER ?=
ENGINE ?=

# A git revision. make chaos builds half of its consumers, callers and relays from it.
# make bench compares with it, or with several that are separated by commas.
OLD ?=

# For make bench and bench-peers: the number of pairs of rounds, and the duration of a round.
ROUNDS ?= 5
FOR    ?= 5s

# For make mixed: how long it draws new seeds, and the checker of progress that they must have.
MIXED_FOR ?= 5m
CHECKER   ?=

# For make lines: the number of seeds, and the first one. An empty SEED is a random one.
SEEDS ?= 50
SEED  ?=

# For make soak: the duration, and the messages per second for each broker.
SOAK_FOR  ?= 1h
SOAK_RATE ?= 300

# For make examples: the services to use, and flags for the ledger example. By
# default the ledger runs for a minute.
WHERE  ?= embedded real
LEDGER ?=

# For make vuln: the URL of a copy of the vulnerability database, such as file:///srv/vulndb. Empty means Go's own.
VULNDB ?=

# These name a contributor's own servers, which no target may touch. with_services sets them to those of the tests.
unexport DATABASE_URL KAFKA_BROKERS AMQP_URL

# By default, a program built with -race sleeps for a second when it exits.
export GORACE := atexit_sleep_ms=0 $(GORACE)

# modules returns the folders of some groups of scripts/modules.txt.
modules = $(shell scripts/modules.sh list $(1))

# each runs command $(2) for each $$folder in $(1). It continues after a failure, and fails at the end.
each = { status=0; for folder in $(1); do $(2) || status=1; done; exit $$status; }

# with_services runs the rest of its line with the addresses of the test services. It turns go.work
# off, so that each module is tested with the versions in its own go.mod.
with_services = set -a && . ./.services/env && GOWORK=off && set +a &&

# gotest is "go test" with a line for each package, and a count of the skipped tests. It leaves vet
# to make lint. Three packages with four tests each keep two cores busy, and fit the connections of one PostgreSQL.
gotest = "$$(GOWORK=off go tool -modfile=scripts/tools.mod -n gotestsum)" \
	--format pkgname-and-test-fails --format-hide-empty-pkg --hide-summary skipped \
	--jsonfile "$$(mktemp)" --post-run-command '"$(CURDIR)/scripts/skipped.sh"' -- \
	-vet=off -p 3 -parallel 4 -timeout $(if $(filter long,$(SEMEL_TESTS)),1h,20m) -run '$(RUN)'

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { print substr($$0, 5) } /^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo 'The top of the Makefile describes the variables. .ci/run runs the checks of CI.'

##@ Every day:

# This target sets no flag of the compiler, so it shares compiled packages with "go test" and your editor.
# It turns cgo off only if the C compiler does not work, as when its headers are missing.
.PHONY: test
test: SHELL := /bin/sh
test: ## run the quick tests; needs only Go (DIR= RUN=)
	@echo "Compiling. The first time, this takes a few minutes."
	@go build runtime/cgo 2>/dev/null || export CGO_ENABLED=0; \
		go run ./internal/testkit/services/withservers $(gotest) $(or $(DIR:%=./%/...),./...) $(FLAGS)

.PHONY: fmt
fmt: ## format all Go files
	@scripts/tools.sh golangci-lint
	@$(call each,$(call modules,public private extra),(cd $$folder && GOWORK=off '$(CURDIR)/bin/golangci-lint' fmt))

.PHONY: lint
lint: ## check style, package layers and go.mod (DIR=)
	@scripts/modules.sh check
	@scripts/modules.sh lint $(or $(DIR),$(call modules,public private))

.PHONY: docs
docs: ## serve the manual on 127.0.0.1:8000; needs Python and npm
	@scripts/site.sh serve $(FLAGS)

##@ On real services, which these targets install and start:

# The slowest packages come first, so that none of them runs alone at the end.
SHIPPED = ./transports/rabbitmq ./inbox ./transports/kafka ./outbox ./cmd/semel \
	$(shell GOWORK=off go list -e -find ./... | grep -vE '/internal/testkit(/|$$)')

.PHONY: test-full
test-full: export SEMEL_TESTS := $(or $(filter long,$(SEMEL_TESTS)),slow)
test-full: services-up ## run the quick and the slow tests (DIR= RUN=)
	@$(if $(filter -race,$(FLAGS)),scripts/compiler.sh)
	@$(with_services) scripts/pgbouncer.sh && scripts/psycopg.sh
	@$(with_services) $(call each,$(or $(DIR),.),\
		scripts/modules.sh run $$folder $(gotest) -count=1 $(if $(DIR),./...,$(SHIPPED)) $(FLAGS))

.PHONY: test-race
test-race: services-up ## look for data races in the concurrent core
	@scripts/compiler.sh
	@$(with_services) SEMEL_TESTS=quick $(gotest) -count=1 -race ./inbox ./outbox ./dedup/calls ./breaker/... . $(FLAGS)
	@$(with_services) SEMEL_TESTS=slow $(gotest) -count=1 -race ./outbox/replication $(FLAGS)

.PHONY: test-released
test-released: services-up ## check the last release's API, and old data
	@$(with_services) SEMEL_TESTS=slow scripts/released.sh

.PHONY: test-console
test-console: ## test the console in Chromium (RUN= FLAGS=-update)
	@scripts/browser.sh
	@$(MAKE) test-full lint DIR=suites/thirdparty/browser

.PHONY: examples
examples: $(if $(filter real,$(WHERE)),services-up) ## run the six examples (WHERE=embedded)
	@$(if $(filter embedded,$(WHERE)),GOWORK=off LEDGER='$(LEDGER)' scripts/examples.sh embedded)
	@$(if $(filter real,$(WHERE)),$(with_services) LEDGER='$(LEDGER)' scripts/examples.sh real)

.PHONY: services-up
services-up: ## start PostgreSQL, Kafka and RabbitMQ
	@GOWORK=off scripts/services.sh up

.PHONY: services-down
services-down: ## stop them
	@scripts/services.sh down

##@ For particular changes:

.PHONY: mutants
mutants: services-up ## check that a test catches each deliberate bug (MUTANT=a,b)
	@$(with_services) go -C suites run ./mutants $(FLAGS) '$(MUTANT)'

# long_test runs the long tests of package $(1), and prints their log as it is written.
long_test = $(with_services) SEMEL_TESTS=long go -C $(1) test -vet=off -v -count=1 -timeout 0

.PHONY: mixed
mixed: services-up ## play random mixes of features (MIXED_FOR=5m CHECKER=)
	@$(call long_test,suites/inboxmodel) -run '^TestMixed_FreshSeeds$$' \
		-mixed-for '$(MIXED_FOR)' $(CHECKER:%=-checker %) $(MUTANT:%=-mutant %) $(FLAGS)

.PHONY: lines
lines: services-up ## compare backlogs with waiting in memory (SEEDS=50)
	@$(call long_test,suites/backlogmodel) -run '^TestRandom_FreshSeeds$$' -seeds '$(SEEDS)' $(SEED:%=-seed %) $(FLAGS)

.PHONY: chaos
chaos: services-up ## kill processes at every crash point (N=300 POINT=)
	@$(with_services) go -C suites run ./chaos -n '$(N)' -relay-events '$(EVENTS)' -point '$(POINT)' -broker '$(BROKER)' \
		-mutant '$(MUTANT)' -old '$(OLD)' -engine '$(ENGINE)' $(FLAGS)

.PHONY: clusters
clusters: services-up ## fail real servers over under load (RUN=)
	@scripts/pgbouncer.sh
	@scripts/versions.sh fetch 18
	@$(with_services) SEMEL_TESTS=slow go -C suites/clusters test -vet=off -count=1 -timeout 2h -run '$(RUN)' -clusters

# The soak first runs, at full size, the tests that other targets scale down.
full_size = $(with_services) SEMEL_TESTS=long scripts/modules.sh run $(1) $(gotest) -count=1 -timeout 1h

.PHONY: soak
soak: services-up ## run for an hour under load and faults (SOAK_FOR=1h)
	@$(call full_size,suites) ./systemtest -run '^Test(Outage|Churn)_' -outage 60s -churn 2m
	@$(call full_size,.) ./outbox/internal/relay ./internal/operator/outboxstore \
		-run '^TestPlans_(BesidePublishedRows|OfTheStore)$$' -published 5000000
	@$(call full_size,.) ./inbox ./internal/tables/stored \
		-run '^Test(Plans_BesideWaitingRows|Plans_BlockedKeys|Work_ManyWaitForTheirNextAttempt|Strict_ManyBehind)$$' -waiting 1000000 -behind 10000
	@$(call full_size,suites) ./inboxmodel -run '^TestModel$$' -histories 300
	@$(with_services) go -C suites run ./soak -for '$(SOAK_FOR)' -rate '$(SOAK_RATE)' -mutant '$(MUTANT)'

.PHONY: bench
bench: services-up ## measure the overhead (RUN= ROUNDS=5 FOR=5s OLD=)
	@$(with_services) go -C bench run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR) -old '$(OLD)' $(FLAGS)
ifeq ($(OLD)$(FLAGS),)
	@if grep -qE -- '$(RUN)' <<<$$'jetstream.vs_handwritten\njetstream.vs_handwritten_100k'; then \
		$(with_services) SEMEL_TESTS=slow go -C suites/jetstream test -vet=off -timeout 0 -run '^TestBench$$' -rounds $(ROUNDS); \
	fi
	@if grep -qE -- '$(RUN)' <<<$$'sqs.vs_handwritten\nsqs.vs_handwritten_100k\nsqs.requests_per_message'; then \
		$(with_services) SEMEL_TESTS=slow scripts/elasticmq.sh go -C transports/sqs/internal/systemtest test -timeout 0 -run '^TestBench$$' -rounds $(ROUNDS); \
	fi
endif

.PHONY: bench-peers
bench-peers: services-up ## compare with other libraries (RUN= ROUNDS=5 FOR=5s)
	@$(with_services) go -C bench/peers run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR) $(FLAGS)

# This is no stage of CI, because it needs the internet, and a new report can fail a commit that has not changed.
.PHONY: vuln
vuln: ## look for known vulnerabilities; needs the internet
	@scripts/tools.sh govulncheck
	@$(call each,$(call modules,public),echo "== $$folder" && GOWORK=off bin/govulncheck -C $$folder $(if $(VULNDB),-db '$(VULNDB)') ./...)
