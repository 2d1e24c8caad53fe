package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/pprof"
	"strings"
	"time"
)

// workers is the default number of messages that are handled concurrently.
const workers = 16

// bench is one run of the command.
type bench struct {
	stdout, stderr io.Writer

	names    *regexp.Regexp
	rounds   int
	round    time.Duration
	messages int
	rows     int
	waiting  int
	events   int
	pending  int
	passed   int
	handled  int
	sized    int
	letters  int
	tenants  int

	// standby selects a private primary with a synchronous standby.
	standby bool

	// loaded is the database that [bench.fixture] has filled.
	loaded *database

	cpuProfile, memProfile string

	old    string       // comma-separated git revisions
	args   []string     // the flags, for child processes
	server *roundServer // set in a child process of -old
}

// benchmark is a named measurement with its target.
type benchmark struct {
	name    string
	target  target
	measure func(*bench, context.Context) (result, error)
}

func benchmarks() []benchmark {
	plain, five, batches := serviceLoad{handler: work}, serviceLoad{handler: workFive}, serviceLoad{handler: work, maxBatch: maxBatch}
	return []benchmark{
		{"inline.vs_handwritten", atLeast(0.95), (*bench).inline},
		{"inline.with_figures", atLeast(0.98), (*bench).withFigures},
		{"inline.with_all_activity", noTarget(), (*bench).withAllActivity},
		{"inline.remote_vs_handwritten", atLeast(1.2), (*bench).remote},
		{"duplicate.vs_handwritten", atLeast(2), (*bench).duplicate},
		{"duplicate.rewind_vs_handwritten", atLeast(4), (*bench).rewind},
		{"floor.claim_vs_handwritten", noTarget(), (*bench).claimAlone},
		{"floor.vs_pgbench", atLeast(0.85), (*bench).baselineAgainstPgbench},
		{"service.kafka", atLeast(0.85), onBroker(openKafka, 1, plain.local)},
		{"service.kafka_remote", atLeast(1.15), onBroker(openKafka, 1, plain.remote)},
		{"service.amqp", atLeast(0.85), onBroker(openAMQP, 1, plain.local)},
		{"service.amqp_remote", atLeast(1.15), onBroker(openAMQP, 1, plain.remote)},
		{"service.five.kafka", atLeast(0.85), onBroker(openKafka, 1, five.local)},
		{"service.five.kafka_remote", atLeast(1), onBroker(openKafka, 1, five.remote)},
		{"service.five.amqp", atLeast(0.85), onBroker(openAMQP, 1, five.local)},
		{"service.five.amqp_remote", atLeast(1), onBroker(openAMQP, 1, five.remote)},
		{"service.batch.kafka", atLeast(1.5), onBroker(openKafka, 1, batches.local)},
		{"service.batch.kafka_remote", atLeast(1.5), onBroker(openKafka, 1, batches.remote)},
		{"service.batch.amqp", atLeast(1.5), onBroker(openAMQP, 1, batches.local)},
		{"service.batch.amqp_remote", atLeast(1.5), onBroker(openAMQP, 1, batches.remote)},
		{"run.rss_mb", atMost(100), (*bench).memory},
		{"row.bytes", atMost(115), (*bench).rowBytes},
		{"engine.allocs", atMost(12), (*bench).allocs},
		{"breaker.overhead_ns", noTarget(), (*bench).breakerOverhead},
		{"calls.rate_limited_s", atMost(18), (*bench).rateLimited},
		{"calls.beside_200_held_s", atMost(3), besideHeld(200)},
		{"calls.beside_2000_held_s", atMost(3), besideHeld(2000)},
		{"calls.held_vs_allowed", atLeast(0.8), (*bench).heldShare},
		{"calls.catch_up_vs_memory", atMost(2), (*bench).catchUp},
		{"calls.slow_per_s", atLeast(250), (*bench).slowCalls},
		{"inline.strict_vs_handwritten", atLeast(0.85), (*bench).strict},
		{"sqltx.vs_stdlib", atLeast(0.9), (*bench).sqlTx},
		{"store.vs_copy", atLeast(0.5), (*bench).storeBulk},
		{"stored.vs_inline", atLeast(0.4), (*bench).storedToEffect},
		{"stored.held_snapshot", atLeast(0.8), (*bench).storedUnderSnapshot},
		{"poison.others", atLeast(0.9), (*bench).poison},
		{"poison.others_retried", noTarget(), (*bench).poisonRetried},
		{"inbox.rss_mb", atMost(100), (*bench).inboxMemory},
		{"inbox.due_p99_ms", atMost(50), (*bench).dueLatency},
		{"timers.due_p99_ms", atMost(100), (*bench).timerLatency},
		{"timers.overview_ms", atMost(300), (*bench).timerOverview},
		{"accounts.page_ms", atMost(300), (*bench).accountPages},
		{"batch.vs_inline", atLeast(2.5), (*bench).batchAgainstInline},
		{"batch.beside_busy_loops", atLeast(2.5), (*bench).batchBesideBusyLoops},
		{"batch.stored_conflicts", atLeast(2), (*bench).storedConflicts},
		{"batch.stored_conflicts_remote", atLeast(2), (*bench).storedConflictsRemote},
		{"batch.vs_handwritten", atLeast(0.9), (*bench).batchAgainstBaseline},
		{"batchfunc.vs_handwritten", atLeast(0.85), (*bench).setAgainstBaseline},
		{"batch.hot_1000", atLeast(1.2), (*bench).batchHot},
		{"batch.hot_1000_unkeyed", atLeast(0.95), (*bench).batchHotUnkeyed},
		{"batch.latency_p99_vs_single", atMost(1.1), (*bench).batchLatency},
		{"kafka.batch.vs_handwritten", atLeast(0.9), onBroker(openKafka, maxBatch, (*bench).batchesFrom)},
		{"databases.two_vs_one", atMost(1.25), (*bench).twoDatabases},
		{"databases.four_vs_one", atMost(1.25), (*bench).fourDatabases},
		{"amqp.batch.vs_handwritten", atLeast(0.9), onBroker(openAMQP, maxBatch, (*bench).batchesFrom)},
		{"queued.vs_handwritten", atLeast(0.85), (*bench).queuedAgainstBaseline},
		{"queued.vs_inline", atLeast(6), (*bench).queuedAgainstInline},
		{"queued.kafka_vs_direct", atLeast(0.8), (*bench).queuedKafka},
		{"growth.uuid7", atLeast(0.9), (*bench).growthUUID7},
		{"growth.random", atLeast(0.8), (*bench).growthRandom},
		{"dlq.groups_ms", atMost(300), (*bench).letterGroups},
		{"dlq.list_ms", atMost(300), (*bench).letterLists},
		{"console.page_ms", atMost(300), (*bench).consolePages},
		{"dlq.replay.vs_stored", atLeast(0.8), (*bench).bulkReplay},
		{"story.show_ms", atMost(200), (*bench).storyShow},
		{"outbox.write.vs_insert", atLeast(0.9), (*bench).outboxWrite},
		{"outbox.notify_tax", atLeast(0.95), (*bench).notifyTax},
		{"relay.db.vs_skip_locked", atLeast(1.1), (*bench).relayDB},
		{"relay.db.vs_skip_locked_best", atLeast(1.1), (*bench).relayBest},
		{"relay.hot_key.vs_skip_locked", atLeast(0.9), (*bench).relayHot},
		{"relay.held_snapshot", atLeast(0.8), (*bench).relayHeld},
		{"relay.kafka.vs_handwritten", atLeast(1), (*bench).relayKafka},
		{"relay.hot_key.kafka", atLeast(0.8), (*bench).relayKafkaHot},
		{"relay.amqp.vs_handwritten", atLeast(1), (*bench).relayAMQP},
		{"relay.hot_key.amqp", noTarget(), (*bench).relayAMQPHot},
		{"relay.writers_p99", atMost(1.2), (*bench).relayWriters},
		{"relay.latency_over_raw_ms", atMost(20), (*bench).relayLatency},
		{"relay.rss_mb", atMost(100), (*bench).relayMemory},
		{"cdc.latency_over_raw_ms", atMost(5), (*bench).cdcLatency},
		{"cdc.vs_polling", atLeast(0.85), (*bench).cdcAgainstPolling},
		{"cdc.beside_bulk_ms", atMost(1000), (*bench).cdcBesideBulk},
		{"purge.writers_p99", atMost(1.5), (*bench).purgeWriters},
		{"erase.seconds", atMost(30), (*bench).erase},
		{"takeover.stored_s", atMost(15), takeover(storedMessages)},
		{"takeover.timers_s", atMost(15), takeover(dueTimers)},
		{"takeover.calls_s", atMost(20), takeover(outboundCalls)},
		{"takeover.relay_s", atMost(15), takeover(pollingRelay)},
		{"takeover.cdc_s", atMost(15), takeover(logRelay)},
		{"takeover.kafka_s", atMost(50), takeover(kafkaPartitions)},
		{"chain.latency_ms", atMost(60), (*bench).chainLatency},
		{"webhook.vs_handwritten", atLeast(0.9), (*bench).webhookEffect},
		{"webhook.store.vs_insert", atLeast(0.8), (*bench).webhookStore},
		{"webhook.latency_over_bare_ms", atMost(5), (*bench).webhookLatency},
		{"tenants.ready_s", atMost(30), (*bench).manyTenants},
		{"tenants.one_locked", atLeast(0.8), (*bench).lockedTenant},
		{"size.event_300", noTarget(), eventSize(smallPayload)},
		{"size.event_2k", noTarget(), eventSize(largePayload)},
		{"size.stored_300", noTarget(), storedSize(smallPayload)},
		{"size.stored_2k", noTarget(), storedSize(largePayload)},
	}
}

// measureAll prints a line for each selected benchmark. It continues after a
// failed benchmark and lists the failures in its error. A missed target is not
// an error.
func (b *bench) measureAll(ctx context.Context) error {
	settings, err := serverSettings(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(b.stdout, "# %s; %d CPUs, %s; %d rounds of %s\n", settings, runtime.NumCPU(), runtime.Version(), b.rounds, b.round)
	report := func(m benchmark) error { return b.printResult(ctx, m) }
	if b.old != "" {
		builds, err := b.builds(ctx)
		if err != nil {
			return err
		}
		report = func(m benchmark) error { return b.printAgainstOld(ctx, m.name, builds) }
	}
	var failed []string
	for _, m := range benchmarks() {
		if !b.names.MatchString(m.name) {
			continue
		}
		if err := report(m); err != nil {
			fmt.Fprintf(b.stderr, "bench: measure %s: %v\n", m.name, err)
			failed = append(failed, m.name)
			if ctx.Err() != nil {
				break
			}
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("not measured: %s", strings.Join(failed, ", "))
	}
	return nil
}

func (b *bench) printResult(ctx context.Context, m benchmark) error {
	r, err := m.measure(b, ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(b.stdout, r.line(m.name, m.target))
	return nil
}

// startProfiles starts the requested profiles. Calling stop writes them.
func (b *bench) startProfiles() (stop func(), err error) {
	stop = func() {}
	if b.memProfile != "" {
		runtime.MemProfileRate = 1 // every allocation, so that counts are exact
	}
	if b.cpuProfile != "" {
		file, err := os.Create(b.cpuProfile)
		if err != nil {
			return nil, fmt.Errorf("start the CPU profile: %w", err)
		}
		if err := pprof.StartCPUProfile(file); err != nil {
			return nil, fmt.Errorf("start the CPU profile: %w", err)
		}
		stop = func() {
			pprof.StopCPUProfile()
			_ = file.Close()
		}
	}
	stopCPU := stop
	return func() {
		stopCPU()
		if err := b.writeMemProfile(); err != nil {
			fmt.Fprintln(b.stderr, "bench: write the memory profile:", err)
		}
	}, nil
}

func (b *bench) writeMemProfile() error {
	if b.memProfile == "" {
		return nil
	}
	file, err := os.Create(b.memProfile)
	if err != nil {
		return err
	}
	runtime.GC() // the profile covers allocations up to the last collection
	if err := pprof.Lookup("allocs").WriteTo(file, 0); err != nil {
		return err
	}
	return file.Close()
}
