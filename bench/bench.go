package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/testkit/goal"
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
	passed   int
	handled  int
	sized    int
	letters  int
	tenants  int

	// payload is the size of a payload in the benchmarks that [large] can wrap.
	payload int

	// standby selects a private primary with a synchronous standby.
	standby bool

	// loaded is the database that [bench.fixture] has filled.
	loaded *database

	summary goal.Summary

	cpuProfile, memProfile string

	old    string       // comma-separated git revisions
	args   []string     // the flags, for child processes
	server *roundServer // set in a child process of -old
}

// benchmark is a named measurement with its goal.
type benchmark struct {
	name    string
	goal    goal.Goal
	measure measureFunc
}

type measureFunc = func(*bench, context.Context) (result, error)

func benchmarks() []benchmark {
	plain, five, batches := serviceLoad{handler: work}, serviceLoad{handler: workFive}, serviceLoad{handler: work, maxBatch: maxBatch}
	return []benchmark{
		{"inline.vs_handwritten", goal.AtLeast(0.95).Published(0.67), (*bench).inline},
		{"inline.vs_handwritten_100k", goal.AtLeast(0.95).Published(0.61), large((*bench).inline)},
		{"inline.with_figures", goal.AtLeast(0.98).Published(1.21), (*bench).withFigures},
		{"inline.remote_vs_handwritten", goal.AtLeast(1.2).Published(1.09), (*bench).remote},
		{"duplicate.vs_handwritten", goal.AtLeast(2).Published(2.6).Noisy(), (*bench).duplicate},
		{"duplicate.rewind_vs_handwritten", goal.AtLeast(4).Published(3.7).Noisy(), (*bench).rewind},
		{"handwritten.vs_pgbench", goal.AtLeast(0.85).Published(0.72), (*bench).baselineAgainstPgbench},
		{"service.kafka", goal.AtLeast(0.85).Published(0.76), onBroker(openKafka, 1, plain.local)},
		{"service.kafka_100k", goal.AtLeast(0.85).Published(0.71), large(onBroker(openKafka, 1, plain.local))},
		{"service.kafka_remote", goal.AtLeast(1.15).Published(0.92), onBroker(openKafka, 1, plain.remote)},
		{"service.amqp", goal.AtLeast(0.85).Published(0.94), onBroker(openAMQP, 1, plain.local)},
		{"service.amqp_100k", goal.AtLeast(0.85).Published(0.85), large(onBroker(openAMQP, 1, plain.local))},
		{"service.amqp_remote", goal.AtLeast(1.15).Published(1.08), onBroker(openAMQP, 1, plain.remote)},
		{"service.five.kafka", goal.AtLeast(0.85).Published(0.85), onBroker(openKafka, 1, five.local)},
		{"service.five.kafka_remote", goal.AtLeast(1).Published(0.95), onBroker(openKafka, 1, five.remote)},
		{"service.five.amqp", goal.AtLeast(0.85).Published(0.96), onBroker(openAMQP, 1, five.local)},
		{"service.five.amqp_remote", goal.AtLeast(1).Published(1.02), onBroker(openAMQP, 1, five.remote)},
		{"service.batch.kafka", goal.AtLeast(1.5).Published(2.4), onBroker(openKafka, 1, batches.local)},
		{"service.batch.kafka_100k", goal.AtLeast(1.5).Published(0.75), large(onBroker(openKafka, 1, batches.local))},
		{"service.batch.kafka_remote", goal.AtLeast(1.5).Published(2.6), onBroker(openKafka, 1, batches.remote)},
		{"service.batch.amqp", goal.AtLeast(1.5).Published(1.8), onBroker(openAMQP, 1, batches.local)},
		{"service.batch.amqp_remote", goal.AtLeast(1.5).Published(2.2), onBroker(openAMQP, 1, batches.remote)},
		{"run.rss_mb", goal.AtMost(100).Published(90), (*bench).memory},
		{"row.bytes", goal.AtMost(115).Published(109), (*bench).rowBytes},
		{"calls.beside_200_held_s", goal.AtMost(3).Published(0.4).Noisy(), besideHeld(200)},
		{"calls.beside_2000_held_s", goal.AtMost(3).Published(2.4).Noisy(), besideHeld(2000)},
		{"calls.held_vs_allowed", goal.AtLeast(0.8).Published(0.97), (*bench).heldShare},
		{"calls.catch_up_vs_memory", goal.AtMost(2).Published(1.06), (*bench).catchUp},
		{"maxrate.share_at_5", goal.AtLeast(0.9).Published(0.91), underMaxRate{5, 1000}.measure(shareOfLimit)},
		{"maxrate.share_at_100", goal.AtLeast(0.9).Published(0.91), underMaxRate{100, 1000}.measure(shareOfLimit)},
		{"maxrate.statements_at_5", goal.AtMost(40).Published(51), underMaxRate{5, 1000}.measure(statementsPerRequest)},
		{"maxrate.statements_at_100", goal.AtMost(40).Published(27), underMaxRate{100, 1000}.measure(statementsPerRequest)},
		{"calls.slow_per_s", goal.AtLeast(250).Published(345), (*bench).slowCalls},
		{"calls.vs_handwritten_300", goal.AtLeast(0.8).Published(0.57), (*bench).ledgerCalls},
		{"calls.vs_handwritten_100k", goal.AtLeast(0.8).Published(0.64), large((*bench).ledgerCalls)},
		{"typed.job_300", goal.AtLeast(0.95).Published(1.07), (*bench).jobsAgainstTimers},
		{"typed.job_100k", goal.AtLeast(0.95).Published(1), large((*bench).jobsAgainstTimers)},
		{"typed.call_300", goal.AtLeast(0.95).Published(0.91), (*bench).callAgainstStep},
		{"typed.call_100k", goal.AtLeast(0.95).Published(1.11), large((*bench).callAgainstStep)},
		{"idempotency.vs_handwritten_300", goal.AtLeast(0.8).Published(0.95), (*bench).apiRequests},
		{"idempotency.vs_handwritten_100k", goal.AtLeast(0.8).Published(0.9), large((*bench).apiRequests)},
		{"idempotency.remote_vs_handwritten_300", goal.AtLeast(1).Published(1.13), (*bench).remoteAPIRequests},
		{"idempotency.remote_vs_handwritten_100k", goal.AtLeast(1).Published(0.96), large((*bench).remoteAPIRequests)},
		{"inline.strict_vs_handwritten", goal.AtLeast(0.85).Published(0.68), (*bench).strict},
		{"strict.catch_up_s", goal.AtMost(5).Published(2).Noisy(), (*bench).busyKey},
		{"hotkey.others_2000_s", goal.AtMost(3).Published(0.05).Noisy(), behindHotKeys(hotKeys{keys: 1, rows: 2000, arrive: byStoreAll})},
		{"hotkey.others_20000_s", goal.AtMost(3).Published(0.1).Noisy(), behindHotKeys(hotKeys{keys: 1, rows: 20_000, arrive: byStoreAll})},
		{"hotkey.others_five_keys_s", goal.AtMost(3).Published(0.35).Noisy(), behindHotKeys(hotKeys{keys: 5, rows: 20_000, arrive: byStoreAll})},
		{"hotkey.others_timers_s", goal.AtMost(3).Published(0.87).Noisy(), behindHotKeys(hotKeys{keys: 5, rows: 20_000, arrive: asTimers})},
		{"hotkey.deep_vs_shallow", goal.AtLeast(0.9).Published(0.98), (*bench).hotKeyRate},
		{"sqltx.vs_stdlib", goal.AtLeast(0.9).Published(0.81), (*bench).sqlTx},
		{"store.vs_copy", goal.AtLeast(0.5).Published(0.52), (*bench).storeBulk},
		{"stored.vs_inline", goal.AtLeast(0.4).Published(0.43), (*bench).storedToEffect},
		{"stored.held_snapshot", goal.AtLeast(0.8).Published(1.1), (*bench).storedUnderSnapshot},
		{"poison.others", goal.AtLeast(0.9).Published(0.94), (*bench).poison},
		{"inbox.rss_mb", goal.AtMost(100).Published(27), (*bench).inboxMemory},
		{"inbox.due_p99_ms", goal.AtMost(50).Published(33).Noisy(), (*bench).dueLatency},
		{"timers.due_p99_ms", goal.AtMost(100).Published(66).Noisy(), (*bench).timerLatency},
		{"timers.overview_ms", goal.AtMost(300).Published(85).Noisy(), (*bench).timerOverview},
		{"accounts.page_ms", goal.AtMost(300).Published(330).Noisy(), (*bench).accountPages},
		{"batch.vs_inline", goal.AtLeast(2.5).Published(2.8), (*bench).batchAgainstInline},
		{"batch.beside_busy_loops", goal.AtLeast(2.5).Published(2.7), (*bench).batchBesideBusyLoops},
		{"batch.stored_conflicts", goal.AtLeast(2).Published(2.6), (*bench).storedConflicts},
		{"batch.stored_conflicts_remote", goal.AtLeast(2).Published(2.8), (*bench).storedConflictsRemote},
		{"batch.vs_handwritten", goal.AtLeast(0.9).Published(0.76), (*bench).batchAgainstBaseline},
		{"batchfunc.vs_handwritten", goal.AtLeast(0.85).Published(0.61), (*bench).setAgainstBaseline},
		{"batch.hot_1000", goal.AtLeast(1.2).Published(2), (*bench).batchHot},
		{"batch.hot_1000_unkeyed", goal.AtLeast(0.95).Published(2.1), (*bench).batchHotUnkeyed},
		{"batch.latency_p99_vs_single", goal.AtMost(1.1).Published(1.18), (*bench).batchLatency},
		{"kafka.batch.vs_handwritten", goal.AtLeast(0.9).Published(0.69), onBroker(openKafka, maxBatch, (*bench).batchesFrom)},
		{"databases.two_vs_one", goal.AtMost(1.25).Published(1.11), (*bench).twoDatabases},
		{"databases.four_vs_one", goal.AtMost(1.25).Published(1.17), (*bench).fourDatabases},
		{"amqp.batch.vs_handwritten", goal.AtLeast(0.9).Published(0.92), onBroker(openAMQP, maxBatch, (*bench).batchesFrom)},
		{"queued.vs_handwritten", goal.AtLeast(0.85).Published(0.58), (*bench).queuedAgainstBaseline},
		{"queued.vs_inline", goal.AtLeast(6).Published(12.3), (*bench).queuedAgainstInline},
		{"queued.kafka_vs_direct", goal.AtLeast(0.8).Published(0.85), (*bench).queuedKafka},
		{"growth.uuid7", goal.AtLeast(0.9).Published(1), (*bench).growthUUID7},
		{"growth.random", goal.AtLeast(0.8).Published(0.94), (*bench).growthRandom},
		{"dlq.groups_ms", goal.AtMost(300).Published(350).Noisy(), (*bench).letterGroups},
		{"dlq.list_ms", goal.AtMost(300).Published(20).Noisy(), (*bench).letterLists},
		{"console.page_ms", goal.AtMost(300).Published(272).Noisy(), (*bench).consolePages},
		{"dlq.replay.vs_stored", goal.AtLeast(0.8).Published(0.72), (*bench).bulkReplay},
		{"story.show_ms", goal.AtMost(200).Published(89).Noisy(), (*bench).showHistory},
		{"outbox.write.vs_insert", goal.AtLeast(0.9).Published(0.97), (*bench).outboxWrite},
		{"outbox.write.vs_insert_100k", goal.AtLeast(0.9).Published(0.97), large((*bench).outboxWrite)},
		{"outbox.notify_tax", goal.AtLeast(0.95).Published(0.89), (*bench).notifyTax},
		{"relay.db.vs_skip_locked", goal.AtLeast(1.1).Published(1.45), (*bench).relayDB},
		{"relay.db.vs_skip_locked_best", goal.AtLeast(1.1).Published(1.22), (*bench).relayBest},
		{"relay.hot_key.vs_skip_locked", goal.AtLeast(0.9).Published(0.76).Noisy(), (*bench).relayHot},
		{"relay.held_snapshot", goal.AtLeast(0.8).Published(0.98), (*bench).relayHeld},
		{"relay.kafka.vs_handwritten", goal.AtLeast(1).Published(1.31), (*bench).relayKafka},
		{"relay.kafka.vs_handwritten_100k", goal.AtLeast(1).Published(1.31), large((*bench).relayKafka)},
		{"relay.hot_key.kafka", goal.AtLeast(0.8).Published(1).Noisy(), (*bench).relayKafkaHot},
		{"relay.amqp.vs_handwritten", goal.AtLeast(1).Published(0.79), (*bench).relayAMQP},
		{"relay.amqp.vs_handwritten_100k", goal.AtLeast(1).Published(0.95), large((*bench).relayAMQP)},
		{"relay.hot_key.amqp", goal.None().Published(0.11).Noisy(), (*bench).relayAMQPHot},
		{"relay.writers_p99", goal.AtMost(1.2).Published(1.26), (*bench).relayWriters},
		{"relay.latency_over_raw_ms", goal.AtMost(20).Published(12.1).Noisy(), (*bench).relayLatency},
		{"cdc.latency_over_raw_ms", goal.AtMost(5).Published(2).Noisy(), (*bench).cdcLatency},
		{"cdc.vs_polling", goal.AtLeast(0.85).Published(0.93), (*bench).cdcAgainstPolling},
		{"erase.seconds", goal.AtMost(30).Published(23), (*bench).erase},
		{"takeover.stored_s", goal.AtMost(15).Published(10), takeover(storedMessages)},
		{"takeover.timers_s", goal.AtMost(15).Published(10), takeover(dueTimers)},
		{"takeover.calls_s", goal.AtMost(20).Published(16), takeover(outboundCalls)},
		{"takeover.relay_s", goal.AtMost(15).Published(12), takeover(pollingRelay)},
		{"takeover.cdc_s", goal.AtMost(15).Published(12), takeover(logRelay)},
		{"takeover.kafka_s", goal.AtMost(50).Published(46), takeover(kafkaPartitions)},
		{"chain.latency_ms", goal.AtMost(60).Published(21).Noisy(), (*bench).chainLatency},
		{"webhook.vs_handwritten", goal.AtLeast(0.9).Published(0.7), (*bench).webhookEffect},
		{"webhook.vs_handwritten_100k", goal.AtLeast(0.9).Published(1.29), large((*bench).webhookEffect)},
		{"webhook.accept.vs_handwritten", goal.AtLeast(1).Published(1.41), (*bench).webhookAccept},
		{"webhook.accept.vs_handwritten_100k", goal.AtLeast(1).Published(2.11), large((*bench).webhookAccept)},
		{"webhook.store.vs_insert", goal.AtLeast(0.8).Published(0.76), (*bench).webhookStore},
		{"webhook.latency_over_bare_ms", goal.AtMost(5).Published(3.4).Noisy(), (*bench).webhookLatency},
		{"tenants.ready_s", goal.AtMost(30).Published(37), (*bench).manyTenants},
		{"tenants.one_locked", goal.AtLeast(0.8).Published(0.76), (*bench).lockedTenant},
		{"size.event_300", goal.None(), eventSize(smallPayload)},
		{"size.event_2k", goal.None(), eventSize(largePayload)},
		{"size.stored_300", goal.None(), storedSize(smallPayload)},
		{"size.stored_2k", goal.None(), storedSize(largePayload)},
	}
}

// measureAll prints a line for each selected benchmark, and a summary. It continues
// after a failed benchmark and lists the failures in its error. A missed goal or a
// broken floor is not an error.
func (b *bench) measureAll(ctx context.Context) error {
	if !slices.ContainsFunc(benchmarks(), func(m benchmark) bool { return b.names.MatchString(m.name) }) {
		fmt.Fprintf(b.stdout, "# no benchmark of this module matches %q\n", b.names) // make bench goes on with those of JetStream and SQS
		return nil
	}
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
		report = func(m benchmark) error { return b.printAgainstOld(ctx, m, builds) }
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
	fmt.Fprintln(b.stdout, &b.summary)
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
	if b.standby { // the floors follow from figures without a standby
		m.goal = m.goal.WithoutFloor()
	}
	fmt.Fprintln(b.stdout, r.line(&b.summary, m.name, m.goal))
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
