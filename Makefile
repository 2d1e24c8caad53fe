# "make" lists the usual targets, and docs/contributing/ci.md the others. Each stage of .ci/run is a target.

# Debug information is slow to write, and without -trimpath each clone would compile everything again.
# All targets and the programs that tests build get the same flags, so they share compiled packages.
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false -ldflags=-w
export GOFLAGS := $(strip $(BUILD_FLAGS) $(filter-out $(BUILD_FLAGS),$(shell go env GOFLAGS)))

SHELL := bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# Two packages with four tests each, and the services, keep two cores busy. More would only
# delay each other until tests time out. Under -race, a package takes up to 700 MB.
PACKAGES ?= 2
PARALLEL ?= 4

# The time limit of one package, and the same in make test-long.
TIMEOUT     ?= 20m
TIMEOUT_ALL ?= 1h

# PKG and RUN narrow make test and test-full: make test PKG=./inbox/... RUN=TestReplay_Twice
# For make test-full, PKG may also name packages in suites and internal/testkit.
PKG ?=
RUN ?=

# DIR narrows make lint, test-modules and test-integrations to some folders: make test-modules DIR=transports/sqs
DIR =

# With COVER=1, make test prints its statement coverage.
COVER ?=

# For make chaos: N is the number of consumer kills. EVENTS is the number of
# events published while relays are killed. 0 skips that part. POINT and BROKER
# narrow the run, and PLANT selects planted bugs.
N      ?= 300
EVENTS ?= 100000
POINT  ?=
BROKER ?=
PLANT  ?=

# The engine of the relays in make chaos: polling or replication.
ENGINE ?=

# The MaxBatch of consumers in make test, test-full, test-suites, plants and chaos. Empty means 1,
# and both 1 and 10 in TestModel, TestCut_Run and TestChaos.
BATCH ?=
export SEMEL_TEST_BATCH := $(BATCH)

# A git revision. make chaos builds half of its consumers, callers and relays from it.
# make bench compares with it, or with several that are separated by commas.
OLD ?=

# For make bench and bench-peers: the number of pairs of rounds, and the duration of a round.
ROUNDS ?= 5
FOR    ?= 5s

# Further flags for make bench, such as -cpuprofile cpu.out.
BENCH_FLAGS ?=

# For make mixed: how long it draws new seeds, and the judge of progress that they must have.
MIXED_FOR ?= 5m
JUDGE ?=

# For make lines: the number of seeds, and the first one. An empty SEED is a random one.
SEEDS ?= 50
SEED ?=

# For make soak: the duration, and the messages per second for each broker.
SOAK_FOR  ?= 1h
SOAK_RATE ?= 300

# For make examples: the services to use, and flags for the ledger example. By
# default the ledger runs for a minute.
WHERE  ?= embedded real
LEDGER ?=

# For make test-release: the platforms to build, which must include this machine's. Empty means all.
PLATFORMS ?=

# For make vuln: the URL of a copy of the vulnerability database, such as file:///srv/vulndb. Empty means Go's own.
VULNDB ?=

# These name a contributor's own servers, which no target may touch. with_services sets them to those of the tests.
unexport DATABASE_URL KAFKA_BROKERS AMQP_URL

# Check each module against its own go.mod. go.work is only for development.
export GOWORK := off

# modules returns the folders of some groups of scripts/modules.txt.
modules = $(shell scripts/modules.sh list $(1))

# each runs command $(2) for each $$folder in $(1). It continues after a failure, and fails at the end.
each = { status=0; for folder in $(1); do $(2) || status=1; done; exit $$status; }

# with_services runs the rest of its line with the addresses of the test services.
SERVICES_ENV = ./.services/env
with_services = set -a && . $(SERVICES_ENV) && set +a &&

# test_in tests the packages in and below a folder of any module.
test_in = scripts/modules.sh test $(1) ./... -count=1 -timeout $(TIMEOUT)

RACE_FLAGS = -race -count=1 -timeout $(TIMEOUT) -p $(PACKAGES) -parallel $(PARALLEL)

# The slowest packages come first, so that none of them runs alone at the end.
SUITES  = ./suites/systemtest ./suites/... ./internal/testkit/...
SHIPPED = ./transports/rabbitmq ./inbox ./transports/kafka ./outbox ./cmd/semel \
	$(shell GOWORK=off go list -e -find ./... | grep -vE '/internal/testkit(/|$$)')

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { print substr($$0, 5) } /^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo 'The top of the Makefile has the variables, and docs/contributing/ci.md the rarer targets.'

##@ Every day:

# Without cgo, a C compiler that lacks its headers does no harm.
.PHONY: test
test: SHELL := /bin/sh
test: ## run the quick tests; needs only Go (PKG= RUN=)
	@echo "Compiling. The first time, this takes a few minutes."
	@exec env CGO_ENABLED=$${CGO_ENABLED:-0} go run ./internal/testkit/quick -pkg '$(PKG)' -run '$(RUN)' -plant '$(PLANT)' $(if $(COVER),-cover)

.PHONY: fmt
fmt: ## format all Go files
	@scripts/tools.sh golangci-lint
	@$(call each,$(call modules,public private extra),(cd $$folder && '$(CURDIR)/bin/golangci-lint' fmt))

.PHONY: check
check: fmt ## format, and run the gate of CI; installs software
	@.ci/run

##@ The gate's other stages:

.PHONY: lint
lint: ## check style, package layers and go.mod (DIR=)
	@scripts/modules.sh check
	@scripts/modules.sh lint $(or $(DIR),$(call modules,public private))

.PHONY: test-full
test-full: test-setup ## add slow tests, -race and real brokers (PKG= RUN=)
	@$(with_services) scripts/gotest.sh '$(or $(PKG),$(SHIPPED))' $(RACE_FLAGS) -run '$(RUN)'
	@$(if $(PKG)$(RUN),,$(with_services) scripts/gotest.sh ./suites/inboxmodel $(RACE_FLAGS) -run '^TestMixed$$|^TestMixed_Progress$$')

.PHONY: test-suites
test-suites: test-setup ## test suites, internal/testkit, examples and bench
	@$(MAKE) -j1 -k test-suites-race test-suites-programs

# Examples and bench compile for minutes. System tests beside them would time out, so the suites run first.
# The skipped tests belong to make test-full and test-seeds.
.PHONY: test-suites-race test-suites-programs
test-suites-race:
	@$(with_services) scripts/gotest.sh '$(SUITES)' $(RACE_FLAGS) -skip '^TestMixed$$|^TestMixed_Progress$$|_FreshSeeds$$'

# The examples start their own PostgreSQL and Kafka. Only RabbitMQ cannot be embedded.
# The tests that kill processes on real brokers get all services.
test-suites-programs:
	@export SEMEL_TEST_AMQP_URL="$$($(with_services) echo "$$SEMEL_TEST_AMQP_URL")" && $(call test_in,examples) -p 1 -skip '^TestRealBroker_'
	@$(with_services) $(call test_in,examples/adopting) -run '^TestRealBroker_'
	@$(with_services) $(call each,$(filter-out suites examples,$(call modules,private)),$(call test_in,$$folder))

.PHONY: test-modules
test-modules: test-setup ## test the other public modules (DIR= RUN=)
	@$(with_services) $(call each,$(or $(DIR),$(call modules,addons)),$(call test_in,$$folder) -run '$(RUN)')

# upgrades_in returns the packages of module $(1) that have tests of upgrades.
upgrades_in = $(sort $(dir $(shell GOWORK=off go -C $(1) list -e -find -f '{{.Dir}}' ./... | \
	while read -r folder; do grep -ls '^func TestUpgrade_' "$$folder"/*_test.go; done | sed 's|^$(CURDIR)|.|')))

# These tests mostly wait for leases, so five packages run at once.
.PHONY: test-upgrades
test-upgrades: test-setup ## run the last release beside new processes (RUN=)
	@$(with_services) scripts/gotest.sh '$(call upgrades_in,.) $(call upgrades_in,suites)' \
		$(RACE_FLAGS) -p 5 -run '$(or $(RUN),^TestUpgrade_)'
	@$(with_services) $(call each,$(if $(RUN),,$(foreach module,$(call modules,addons),$(call upgrades_in,$(module)))),\
		scripts/modules.sh test $$folder . -race -count=1 -timeout $(TIMEOUT) -run '^TestUpgrade_')

.PHONY: test-released
test-released: services-up ## check the last release's API, and old data
	@$(with_services) scripts/released.sh

##@ For particular changes:

.PHONY: test-long
test-long: ## run the gate's tests with the long ones
	@scripts/versions.sh fetch 15 17
	@SEMEL_TEST_ALL=1 $(MAKE) -k TIMEOUT=$(TIMEOUT_ALL) test-seeds test-full test-suites test-upgrades test-modules

# The fresh seeds use all processors for minutes. System tests beside them would time out.
.PHONY: test-seeds
test-seeds: services-up
	@$(with_services) SEMEL_TEST_ALL=1 scripts/gotest.sh './suites/inboxmodel ./suites/relaymodel ./suites/linemodel' \
		$(RACE_FLAGS) -p 1 -run '^Test(Mixed|Random)_FreshSeeds$$'

.PHONY: plants
plants: services-up ## check that a test catches each known bug (PLANT=a,b)
	@$(with_services) go -C suites run ./plants '$(PLANT)'

.PHONY: mixed
mixed: services-up ## play random mixes of features (MIXED_FOR=5m JUDGE=)
	@$(with_services) SEMEL_TEST_ALL=1 SEMEL_TEST_MIXED='$(MIXED_FOR)' SEMEL_TEST_JUDGE='$(JUDGE)' SEMEL_TEST_PLANT='$(PLANT)' \
		go -C suites/inboxmodel test -vet=off -v -count=1 -timeout 0 -run '^TestMixed_FreshSeeds$$'

.PHONY: lines
lines: services-up ## compare lines with waiting in memory (SEEDS=50)
	@$(with_services) SEMEL_TEST_ALL=1 SEMEL_TEST_SEEDS='$(SEEDS)' SEMEL_TEST_SEED='$(SEED)' \
		go -C suites/linemodel test -vet=off -v -count=1 -timeout 0 -run '^TestRandom_FreshSeeds$$'

.PHONY: chaos
chaos: services-up ## kill processes at every crash point (N=300 POINT=)
	@$(with_services) go -C suites run ./chaos -n '$(N)' -relay-events '$(EVENTS)' -point '$(POINT)' -broker '$(BROKER)' -plant '$(PLANT)' -old '$(OLD)' -engine '$(ENGINE)'

.PHONY: clusters
clusters: services-up ## fail real servers over under load (RUN=)
	@scripts/pgbouncer.sh
	@scripts/versions.sh fetch 18
	@$(with_services) SEMEL_TEST_CLUSTERS=1 go -C suites/clusters test -vet=off -count=1 -timeout 2h -run '$(RUN)'

.PHONY: bench
bench: services-up ## measure the overhead (RUN= ROUNDS=5 FOR=5s OLD=)
	@$(with_services) go -C bench run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR) -old '$(OLD)' $(BENCH_FLAGS)
ifeq ($(OLD)$(BENCH_FLAGS),)
	@if grep -qE -- '$(RUN)' <<<$$'jetstream.vs_handwritten\njetstream.vs_handwritten_100k'; then \
		$(with_services) go -C suites/jetstream test -vet=off -timeout 0 -run '^TestBench$$' -rounds $(ROUNDS); \
	fi
	@if grep -qE -- '$(RUN)' <<<$$'sqs.vs_handwritten\nsqs.vs_handwritten_100k\nsqs.requests_per_message'; then \
		$(with_services) scripts/elasticmq.sh go -C transports/sqs/internal/systemtest test -timeout 0 -run '^TestBench$$' -rounds $(ROUNDS); \
	fi
endif

.PHONY: examples
examples: $(if $(filter real,$(WHERE)),services-up) ## run the six examples (WHERE=embedded)
	@$(if $(filter embedded,$(WHERE)),LEDGER='$(LEDGER)' scripts/examples.sh embedded)
	@$(if $(filter real,$(WHERE)),$(with_services) LEDGER='$(LEDGER)' scripts/examples.sh real)

.PHONY: services-up
services-up: ## start PostgreSQL, Kafka and RabbitMQ
	@scripts/services.sh up

.PHONY: services-down
services-down: ## stop them
	@scripts/services.sh down

.PHONY: test-setup
test-setup: services-up
	@scripts/compiler.sh
	@$(with_services) scripts/pgbouncer.sh
	@$(with_services) scripts/psycopg.sh
	@scripts/tools.sh gotestsum

# The stages of CI beyond the gate. Most of them download other projects' libraries or programs.

.PHONY: plants-first
plants-first: services-up
	@$(with_services) go -C suites run ./plants -proofs first '$(PLANT)'

INTEGRATIONS = $(patsubst %/.,%,$(wildcard examples/integrations/*/.)) suites/thirdparty/webhooksdk suites/thirdparty/providersdk suites/thirdparty/fiber bench/peers

# These modules require the oldest framework that they support, and examples/integrations the newest.
ADAPTERS = $(addprefix github.com/semel-go/semel/,handler/gormtx handler/sqlxtx inbox/semelmill)

.PHONY: test-integrations
test-integrations: services-up
	@$(if $(DIR),,$(with_services) scripts/modules.sh test examples/integrations '$(ADAPTERS)' -count=1 -timeout $(TIMEOUT) -parallel $(PARALLEL) -run '$(RUN)')
	@$(with_services) $(call each,$(or $(DIR),$(INTEGRATIONS)),\
		$(call test_in,$$folder) -run '$(RUN)' $$([[ $$folder != */loops ]] || echo -parallel $(PARALLEL)) && scripts/modules.sh lint $$folder)

.PHONY: test-migrators
test-migrators: services-up
	@$(with_services) $(call test_in,suites/thirdparty/migrators) -parallel 4 -run '$(RUN)'
	@scripts/modules.sh lint suites/thirdparty/migrators

# CONSOLE_FLAGS=-update rewrites the pictures in docs.
.PHONY: test-console
test-console: services-up
	@scripts/browser.sh
	@$(with_services) $(call test_in,suites/thirdparty/browser) -run '$(RUN)' -args $(CONSOLE_FLAGS)
	@scripts/modules.sh lint suites/thirdparty/browser

.PHONY: test-debezium
test-debezium: services-up
	@classpath=$$(scripts/debezium.sh) && $(with_services) SEMEL_TEST_DEBEZIUM="$$classpath" \
		$(call test_in,examples/orders) -run '^TestDebezium$$'

.PHONY: test-alerts
test-alerts: services-up
	@$(with_services) SEMEL_TEST_ALERTS=1 scripts/prometheus.sh $(call test_in,suites/alerts)

# services-up installs psql.
.PHONY: test-oldest
test-oldest: services-up
	@scripts/versions.sh sql 14

.PHONY: test-install
test-install: services-up
	@$(with_services) scripts/install.sh

.PHONY: test-release
test-release: services-up
	@$(with_services) PLATFORMS='$(PLATFORMS)' scripts/rehearse.sh

.PHONY: vet-macos
vet-macos:
	@$(call each,$(call modules,public) suites,GOOS=darwin GOARCH=arm64 go -C $$folder vet ./...)

.PHONY: lint-workflows
lint-workflows:
	@scripts/tools.sh actionlint
	@bin/actionlint

# The remaining targets are no stages of CI.

# It needs the internet, and a new report can fail a commit that has not changed.
.PHONY: vuln
vuln:
	@scripts/tools.sh govulncheck
	@$(call each,$(call modules,public),echo "== $$folder" && bin/govulncheck -C $$folder $(if $(VULNDB),-db '$(VULNDB)') ./...)

.PHONY: bench-peers
bench-peers: services-up
	@$(with_services) go -C bench/peers run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR)

# The soak first runs, at full size, the tests that other targets scale down.
.PHONY: soak
soak: export SEMEL_TEST_ALL := 1
soak: services-up
	@$(with_services) SEMEL_TEST_OUTAGE=60s SEMEL_TEST_CHURN=2m scripts/gotest.sh ./suites/systemtest -count=1 -timeout 1h \
		-run '^Test(Outage|Churn)_'
	@$(with_services) SEMEL_TEST_PUBLISHED=5000000 scripts/gotest.sh './outbox/internal/relay ./internal/operator/outboxstore' -count=1 -timeout 1h \
		-run '^TestPlans_(BesidePublishedRows|OfTheStore)$$'
	@$(with_services) SEMEL_TEST_WAITING=1000000 SEMEL_TEST_BEHIND=10000 scripts/gotest.sh './inbox ./internal/tables/stored' -count=1 -timeout 1h \
		-run '^Test(Plans_BesideWaitingRows|Plans_BlockedKeys|Work_ManyWaitForTheirNextAttempt|Strict_ManyBehind)$$'
	@$(with_services) SEMEL_TEST_MODEL=300 scripts/gotest.sh ./suites/inboxmodel -count=1 -timeout 1h -run '^TestModel$$'
	@$(with_services) go -C suites run ./soak -for '$(SOAK_FOR)' -rate '$(SOAK_RATE)' -plant '$(PLANT)'
