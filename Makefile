# "make" lists the targets. .ci/run lists those that CI runs.

SHELL := bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# Two packages and the services keep two cores busy. More packages would only
# delay each other. Under -race, a package takes up to 700 MB.
PACKAGES ?= 2
PARALLEL ?= 8

# For make test-suites: 2 tests examples and bench beside the suites, and 1 after them.
MODULES ?= 2

# The time limit of one package in make test-full and test-suites, and in make test-long and test-all.
TIMEOUT     ?= 20m
TIMEOUT_ALL ?= 1h

# PKG and RUN narrow make test and test-full: make test PKG=./inbox/... RUN=TestReplay_Twice
# For make test-full, PKG may also name the packages of make test-suites.
PKG ?=
RUN ?=

# With COVER=1, make test prints its statement coverage.
COVER ?=

# make test-full has every package of the root module that make test-suites does not have.
# The slowest packages come first, so that none of them runs alone at the end.
SUITES  = ./suites/systemtest ./suites/... ./internal/testkit/...
SHIPPED = ./transports/rabbitmq ./inbox ./transports/kafka ./outbox ./cmd/semel \
	$(shell GOWORK=off go list -e ./... | grep -vE '/internal/(suite|testkit)(/|$$)')

# PostgreSQL major versions for make test-versions. Empty means all.
VERSIONS ?=

# For make plants: "all" runs every proof of a plant, and "first" only its quickest.
PROOFS ?= all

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

# The MaxBatch of consumers in make test, test-full, test-suites, test-all, plants and chaos. Empty means 1,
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

# For make mixed: how long it draws new seeds.
MIXED_FOR ?= 5m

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

# For make fuzz: the duration per target, and a filter on target names.
FUZZ_FOR ?= 1m
NAME     ?=

# For make test-release: the platforms to build, which must include this machine's. Empty means all.
PLATFORMS ?=

# For make vuln: the URL of a copy of the vulnerability database, such as file:///srv/vulndb. Empty means Go's own.
VULNDB ?=

# Check each module against its own go.mod. go.work is only for development.
export GOWORK := off

# The linter caches findings with their absolute paths, and reads nolint comments from those files.
# A cache shared with another checkout reports false findings once that checkout changes or is deleted.
export GOLANGCI_LINT_CACHE ?= $(CURDIR)/bin/lint-cache

# The module of the embedded PostgreSQL for inboxtest.
EMBEDDED := inbox/inboxtest/embedded

# The module of the examples for other libraries, and that of the suites that need other projects' libraries.
INTEGRATIONS := examples/integrations
THIRD_PARTY  := suites/thirdparty

# with_services runs the rest of its line with the addresses of the test services.
SERVICES_ENV = ./.services/env
with_services = set -a && . $(SERVICES_ENV) && set +a &&

# These functions take a folder of any module. test_in and lint_in compile only the packages
# in and below it. tidy_in checks the whole module, and downloads all its dependencies.
test_in  = cd $(1) && '$(CURDIR)/scripts/gotest.sh' ./... -count=1 -timeout $(TIMEOUT)
lint_in  = (cd $(1) && '$(CURDIR)/bin/golangci-lint' run --allow-parallel-runners ./...)
tidy_in  = go -C $(1) mod tidy -diff
check_in = $(call lint_in,$(1)) && $(call tidy_in,$(1))

RACE_FLAGS = -race -count=1 -timeout $(TIMEOUT) -p $(PACKAGES) -parallel $(PARALLEL)

# make help shows these first.
DAILY := check|test|test-full|test-suites|lint|fmt

# list_targets prints the described targets whose name meets a condition of awk.
list_targets = awk -F ':.*\#\# ' '/^[a-z-]+:.*\#\# / && $$1 $(1) { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: help
help: ## list the targets
	@echo 'Every day:'
	@$(call list_targets,~ /^($(DAILY))$$/)
	@printf '\nFor particular changes (see docs/contributing/tests.md):\n'
	@$(call list_targets,!~ /^($(DAILY))$$/)

.PHONY: check
check: fmt ## before a pull request: format the code, and run the gate of CI; installs software
	@.ci/run

# Without cgo, a C compiler that lacks its headers does no harm.
.PHONY: test
test: SHELL := /bin/sh
test: ## test the shipped packages on an embedded PostgreSQL and Kafka; needs only Go (PKG= RUN= PLANT= COVER=1)
	@echo "Compiling. The first time, this takes a few minutes."
	@exec env CGO_ENABLED=$${CGO_ENABLED:-0} go run ./internal/testkit/quick -pkg '$(PKG)' -run '$(RUN)' -plant '$(PLANT)' $(if $(COVER),-cover)

.PHONY: test-full
test-full: test-setup ## run the quick and slow tests of the shipped packages, with -race and real brokers; installs software (PKG= RUN=)
	@$(with_services) scripts/gotest.sh '$(or $(PKG),$(SHIPPED))' $(RACE_FLAGS) -run '$(RUN)'
	@$(if $(PKG)$(RUN),,$(with_services) scripts/gotest.sh ./suites/inboxmodel $(RACE_FLAGS) -run '^TestMixed$$')
	@$(if $(PKG)$(RUN),,$(with_services) $(call test_in,$(EMBEDDED)))

.PHONY: test-suites
test-suites: test-setup ## run the system tests, the inbox's model and the relay's random test; test the docs, examples, benchmarks and test kits
	@$(MAKE) -j$(MODULES) -k test-suites-root test-suites-modules

# The system tests often wait for brokers, so examples and bench run beside them.
# The skipped tests belong to make test-full and test-seeds.
.PHONY: test-suites-root test-suites-modules
test-suites-root:
	@$(with_services) scripts/gotest.sh '$(SUITES)' $(RACE_FLAGS) -skip '^TestMixed$$|_FreshSeeds$$'

# The fresh seeds use all processors for minutes. System tests beside them would time out.
.PHONY: test-seeds
test-seeds: services-up
	@$(with_services) SEMEL_TEST_ALL=1 scripts/gotest.sh './suites/inboxmodel ./suites/relaymodel ./suites/linemodel' \
		$(RACE_FLAGS) -p 1 -run '^Test(Mixed|Random)_FreshSeeds$$'

# The examples start their own PostgreSQL and Kafka. Only RabbitMQ cannot be embedded.
# The tests that kill processes on real brokers get all services.
test-suites-modules:
	@export AMQP_URL="$$($(with_services) echo "$$AMQP_URL")" && $(call test_in,examples) -p 1 -skip '^TestRealBroker_'
	@$(with_services) $(call test_in,examples/adopting) -run '^TestRealBroker_'
	@$(with_services) $(call test_in,bench)

.PHONY: test-setup
test-setup: services-up
	@scripts/compiler.sh
	@$(with_services) scripts/pgbouncer.sh
	@$(with_services) scripts/psycopg.sh
	@scripts/tools.sh gotestsum

# Long tests start servers and processes of their own, so fewer run at once.
LONG = SEMEL_TEST_ALL=1 $(MAKE) -k TIMEOUT=$(TIMEOUT_ALL) MODULES=1 PARALLEL=4

.PHONY: test-long
test-long: ## run make test-full, test-suites, test-upgrades, test-sqs and test-telemetry with their long tests
	@scripts/versions.sh fetch 15 17
	@$(LONG) test-seeds test-full test-suites test-upgrades test-sqs test-telemetry

.PHONY: test-all
test-all: ## run make test-long, and test every other module
	@$(LONG) test-long test-integrations test-debezium test-alerts test-console test-migrators test-install test-release

.PHONY: test-integrations
test-integrations: test-blobstore test-sdk test-peers test-orm test-routers test-loops ## run the six targets below, which compile other projects' libraries

# Not in make test-suites or make lint: they would download and compile the AWS SDK and gRPC.
.PHONY: test-blobstore
test-blobstore: tools ## test and lint the example of an archive in object storage
	@$(call test_in,$(INTEGRATIONS)/blobstore)
	@$(call check_in,$(INTEGRATIONS)/blobstore)

# Not in make test-suites or make lint: they would download and compile the SDKs of Stripe and GitHub.
.PHONY: test-sdk
test-sdk: tools ## test the webhook presets against the providers' libraries
	@$(call test_in,$(THIRD_PARTY)/webhooksdk)
	@$(call check_in,$(THIRD_PARTY)/webhooksdk)

# Not in make test-suites or make lint: they would download and compile the peers.
.PHONY: test-peers
test-peers: services-up tools ## test and lint the module of make bench-peers
	@$(with_services) $(call test_in,bench/peers)
	@$(call check_in,bench/peers)

# Not in make test-suites or make lint: it would download and compile four more libraries.
.PHONY: test-orm
test-orm: services-up tools ## test and lint the examples for GORM, ent, bun, sqlx and sqlc
	@$(with_services) $(call test_in,$(INTEGRATIONS)/orm)
	@$(call check_in,$(INTEGRATIONS)/orm)

# Not in make test-suites or make lint: they would download and compile Gin and Echo.
.PHONY: test-routers
test-routers: services-up tools ## test and lint the examples for Gin and Echo
	@$(with_services) $(call test_in,$(INTEGRATIONS)/routers)
	@$(call check_in,$(INTEGRATIONS)/routers)

# Not in make test-suites: it would compile five broker clients and the NATS server.
.PHONY: test-loops
test-loops: services-up tools ## test and lint the examples for other broker clients
	@$(with_services) $(call test_in,$(INTEGRATIONS)/loops) -parallel $(PARALLEL)
	@$(call check_in,$(INTEGRATIONS)/loops)

# Not in make test-suites: it would download and run Debezium.
.PHONY: test-debezium
test-debezium: services-up ## publish 10,000 events with Debezium, configured from docs/guides/debezium.md
	@classpath=$$(scripts/debezium.sh) && $(with_services) SEMEL_TEST_DEBEZIUM="$$classpath" \
		env -C examples ../scripts/gotest.sh ./orders -run '^TestDebezium$$' -count=1 -timeout $(TIMEOUT)

# Not in make test-full or make lint: it would download Prometheus and compile two vendors' clients.
.PHONY: test-telemetry
test-telemetry: services-up tools ## test and lint the modules for Prometheus and OpenTelemetry
	@scripts/prometheus.sh
	@for module in telemetry/prometheus telemetry/otel; do \
		$(call check_in,$$module) && ($(with_services) $(call test_in,$$module) -parallel 4) || exit; \
	done

.PHONY: test-alerts
test-alerts: services-up ## stage incidents, and check their alerts in a real Prometheus
	@scripts/prometheus.sh
	@$(with_services) SEMEL_TEST_ALERTS=1 scripts/gotest.sh ./suites/alerts -count=1 -timeout $(TIMEOUT)

# Not in make test-full or make lint: it would download ElasticMQ and compile the AWS SDK. Most of its tests wait.
.PHONY: test-sqs
test-sqs: services-up tools ## test and lint the module for Amazon SQS, on the emulator ElasticMQ (RUN=)
	@scripts/compiler.sh
	@$(with_services) cd transports/sqs && ../../scripts/elasticmq.sh \
		../../scripts/gotest.sh ./... -race -count=1 -timeout $(TIMEOUT) -p 2 -parallel 16 -run '$(RUN)'
	@$(call check_in,transports/sqs)

# Not in make test-suites: it would download and compile both tools.
.PHONY: test-migrators
test-migrators: services-up tools ## run the printed migrations with goose and golang-migrate
	@$(with_services) $(call test_in,$(THIRD_PARTY)/migrators) -parallel 4 -run '$(RUN)'
	@$(call lint_in,$(THIRD_PARTY)/migrators)

.PHONY: test-install
test-install: services-up ## install all public modules outside the checkout, and run the README's programs
	@$(with_services) scripts/install.sh

.PHONY: test-release
test-release: services-up ## make the next release in a temporary clone, and install it (PLATFORMS=linux/amd64)
	@$(with_services) PLATFORMS='$(PLATFORMS)' scripts/rehearse.sh

# Not in make test-full: it would install Chromium and compile its driver.
.PHONY: test-console
test-console: services-up tools ## test the console in Chromium (CONSOLE_FLAGS=-update rewrites the pictures in docs)
	@scripts/browser.sh
	@$(with_services) $(call test_in,$(THIRD_PARTY)/browser) -run '$(RUN)' -args $(CONSOLE_FLAGS)
	@$(call check_in,$(THIRD_PARTY)/browser)

.PHONY: test-budget
test-budget: services-up ## run make test-full and check its time and memory (UNDER="busy slow-disk")
	@scripts/budget.sh $(UNDER)

.PHONY: examples
examples: $(if $(filter real,$(WHERE)),services-up) ## run the six examples on embedded services, then on real services (WHERE=embedded LEDGER='-for 15s')
	@$(if $(filter embedded,$(WHERE)),LEDGER='$(LEDGER)' scripts/examples.sh embedded)
	@$(if $(filter real,$(WHERE)),$(with_services) LEDGER='$(LEDGER)' scripts/examples.sh real)

.PHONY: test-versions
test-versions: ## run the database tests on PostgreSQL 14 to 19 (VERSIONS="14 18")
	@scripts/versions.sh $(VERSIONS)

.PHONY: test-oldest
test-oldest: ## run the tests of SQL on the oldest PostgreSQL
	@scripts/versions.sh sql 14

.PHONY: test-released
test-released: services-up ## check that the API, commands, routes and stored data of the releases still work
	@$(with_services) scripts/released.sh

# The packages that import the kit for old releases. Their tests mostly wait for leases, so all run at once.
UPGRADES = $(shell GOWORK=off go list -e -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | awk '/testkit\/release/ { print $$1 }')

.PHONY: test-upgrades
test-upgrades: test-setup ## build the releases from the git history, and run their processes beside new ones (RUN=)
	@$(with_services) scripts/gotest.sh '$(UPGRADES)' -race -count=1 -timeout $(TIMEOUT) -p 5 -parallel $(PARALLEL) -run '$(or $(RUN),^TestUpgrade_)'
	@$(if $(RUN),,$(with_services) cd transports/sqs && ../../scripts/elasticmq.sh \
		../../scripts/gotest.sh ./internal/systemtest -race -count=1 -timeout $(TIMEOUT) -run '^TestUpgrade_')

.PHONY: lint
lint: tools ## check style, package layers and go.mod
	@for module in . examples bench $(EMBEDDED); do $(call check_in,$$module) || exit; done

# Not in make lint: it compiles all dependencies once more.
.PHONY: vet-macos
vet-macos: ## check that the root module, the embedded PostgreSQL and their tests compile for macOS
	@GOOS=darwin GOARCH=arm64 go vet ./...
	@GOOS=darwin GOARCH=arm64 go -C $(EMBEDDED) vet ./...

.PHONY: lint-workflows
lint-workflows: ## check the GitHub workflows with actionlint
	@scripts/tools.sh actionlint
	@bin/actionlint

# Not in .ci/run: it needs the internet, and a new report can fail a commit that has not changed.
.PHONY: vuln
vuln: ## check the public modules and this version of Go for known vulnerabilities (VULNDB=)
	@scripts/tools.sh govulncheck
	@status=0; for module in . $(EMBEDDED) telemetry/otel telemetry/prometheus transports/sqs; do \
		echo "== $$module"; \
		bin/govulncheck -C $$module $(if $(VULNDB),-db '$(VULNDB)') ./... || status=1; \
	done; exit $$status

# Not in .ci/run: a new release of a dependency can fail a commit that has not changed.
.PHONY: test-newest
test-newest: ## run make test with the newest dependencies, in a temporary copy (PKG= RUN=)
	@scripts/newest.sh

.PHONY: fmt
fmt: tools ## format all Go files
	@for module in . examples $(INTEGRATIONS) $(THIRD_PARTY) bench bench/peers $(EMBEDDED) telemetry/otel telemetry/prometheus transports/sqs; do \
		(cd $$module && '$(CURDIR)/bin/golangci-lint' fmt) || exit; \
	done

.PHONY: plants
plants: services-up ## plant known bugs one by one; fail unless a test catches each (PLANT=a,b BATCH=10 PROOFS=first)
	@$(with_services) go run ./suites/plants -proofs '$(PROOFS)' '$(PLANT)'

.PHONY: mixed
mixed: services-up ## play random mixes of the inbox's features until one breaks a promise (MIXED_FOR=5m PLANT=)
	@$(with_services) SEMEL_TEST_ALL=1 SEMEL_TEST_MIXED='$(MIXED_FOR)' SEMEL_TEST_PLANT='$(PLANT)' \
		go test -vet=off -v -count=1 -timeout 0 -run '^TestMixed_FreshSeeds$$' ./suites/inboxmodel

.PHONY: lines
lines: services-up ## compare waiting in lines with waiting in memory, in random histories (SEEDS=50 SEED=)
	@$(with_services) SEMEL_TEST_ALL=1 SEMEL_TEST_SEEDS='$(SEEDS)' SEMEL_TEST_SEED='$(SEED)' \
		go test -vet=off -v -count=1 -timeout 0 -run '^TestRandom_FreshSeeds$$' ./suites/linemodel

.PHONY: chaos
chaos: services-up ## kill consumers, callers, archivers and relays at every crash point (N=300 EVENTS=100000 POINT= BROKER= PLANT= OLD= BATCH= ENGINE=)
	@$(with_services) go run ./suites/chaos -n '$(N)' -relay-events '$(EVENTS)' -point '$(POINT)' -broker '$(BROKER)' -plant '$(PLANT)' -old '$(OLD)' -engine '$(ENGINE)'

.PHONY: clusters
clusters: services-up ## fail real servers over under load; fail on lost, doubled or reordered effects (RUN=)
	@scripts/pgbouncer.sh
	@scripts/versions.sh fetch 18
	@$(with_services) SEMEL_TEST_CLUSTERS=1 go -C suites/clusters test -vet=off -count=1 -timeout 2h -run '$(RUN)'

.PHONY: bench
bench: services-up ## measure the overhead, as ratios (RUN= ROUNDS=5 FOR=5s OLD=; see bench/README.md)
	@$(with_services) go -C bench run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR) -old '$(OLD)' $(BENCH_FLAGS)
ifeq ($(OLD)$(BENCH_FLAGS),)
	@if grep -qE -- '$(RUN)' <<<$$'sqs.vs_handwritten\nsqs.requests_per_message'; then \
		$(with_services) scripts/elasticmq.sh go -C transports/sqs/internal/systemtest test -timeout 0 -run '^TestBench$$' -rounds $(ROUNDS); \
	fi
endif

.PHONY: bench-peers
bench-peers: services-up ## compare Semel with Watermill, River, DBOS and GORM (RUN= ROUNDS=5 FOR=5s)
	@$(with_services) go -C bench/peers run . -run '$(RUN)' -rounds $(ROUNDS) -for $(FOR)

.PHONY: fuzz
fuzz: ## run each fuzz target for a minute (NAME= FUZZ_FOR=1m)
	@FUZZ_FOR='$(FUZZ_FOR)' scripts/fuzz.sh '$(NAME)'

# The soak first runs, at full size, the tests that other targets scale down.
.PHONY: soak
soak: export SEMEL_TEST_ALL := 1
soak: services-up ## run under load and faults for an hour; fail on lost or doubled effects, or on leaks (SOAK_FOR=1h)
	@$(with_services) SEMEL_TEST_OUTAGE=60s SEMEL_TEST_CHURN=2m scripts/gotest.sh ./suites/systemtest -count=1 -timeout 1h \
		-run '^Test(Outage|Churn)_'
	@$(with_services) SEMEL_TEST_PUBLISHED=5000000 scripts/gotest.sh ./outbox/... -count=1 -timeout 1h \
		-run '^TestPlans_(BesidePublishedRows|OfTheStore)$$'
	@$(with_services) SEMEL_TEST_WAITING=1000000 SEMEL_TEST_BEHIND=10000 scripts/gotest.sh ./inbox/... -count=1 -timeout 1h \
		-run '^Test(Plans_BesideWaitingRows|Plans_BlockedKeys|Work_ManyWaitForTheirNextAttempt|Strict_ManyBehind)$$'
	@$(with_services) SEMEL_TEST_MODEL=300 scripts/gotest.sh ./suites/inboxmodel -count=1 -timeout 1h -run '^TestModel$$'
	@$(with_services) go run ./suites/soak -for '$(SOAK_FOR)' -rate '$(SOAK_RATE)' -plant '$(PLANT)'

.PHONY: services-up
services-up: ## start PostgreSQL, Kafka and RabbitMQ, unless running or set in the environment
	@scripts/services.sh up

.PHONY: services-down
services-down: ## stop the services that services-up started
	@scripts/services.sh down

.PHONY: tools
tools: ## install the tools of make lint into bin
	@scripts/tools.sh
