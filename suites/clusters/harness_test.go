package clusters_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/suites/clusters"
)

const (
	// deadline bounds each wait. A frozen RabbitMQ node takes more than a minute.
	deadline = 3 * time.Minute

	// standstill is the time without a new effect after which the missing ones count as lost. It outlasts a Kafka session.
	standstill = time.Minute

	tick = 200 * time.Millisecond
)

// failing names the database that has a standby, and that the situation fails over.
type failing int

const (
	noDatabase     failing = iota // producer and consumer share a single server
	sharedDatabase                // they share a pair
	consumersDatabase
	producersDatabase
)

// setup describes the system of a situation. The zero value has one server, one relay,
// a topic on the shared Kafka, and one consumer with the default settings.
type setup struct {
	transport transport

	// otherBuckets, if set, feeds a further consumer, whose database is the producer's.
	otherBuckets transport

	failing      failing
	asynchronous bool
	route        route
	major        int // of PostgreSQL; 0 is the installed one

	// beforeStart prepares the failing database, before Semel connects.
	beforeStart func(*database)

	processes     int // the number of consumers, and that of relays
	maxBatch      int
	copies        bool // the relays send each event again, and the consumers read before they claim
	ledger        bool // the consumers call a provider
	shortTimeouts bool // the consumers give up a COMMIT after 2 s
	unordered     bool // the consumers promise no order, so the count ignores it
	configure     func(*inbox.Config)

	followsLog     bool          // the relays follow the log
	attemptTimeout time.Duration // of the relays
}

// harness is the running system of a situation. Only the test's goroutine may use it.
type harness struct {
	t     *testing.T
	setup setup
	log   testkit.Log

	producerDB, consumerDB *database
	otherDB                *database // owns the buckets that consumerDB does not, or is nil
	failingDB              *database
	pair                   *pgserver.Pair // of failingDB

	load      *load
	provider  *invoices
	relays    []*relay
	consumers []*consumer // including the stopped ones
	running   map[*process]bool

	// resend holds the spans in which a source that cannot go back may lack messages.
	resend []lostcommits.Loss

	// resume and continued are the longest so far.
	resume, continued time.Duration

	notes   []string
	printed bool
}

// start starts a system under load, and returns when all its parts work.
func start(t *testing.T, s setup) *harness {
	t.Helper()
	situation(t)
	if s.transport == nil {
		s.transport = sharedKafka(t)
	}
	s.processes = max(s.processes, 1)
	h := &harness{t: t, setup: s, running: map[*process]bool{}}
	t.Cleanup(h.explain)
	h.startDatabases()
	if s.ledger {
		h.provider = startProvider(t)
	}
	h.startConsumers()
	if s.otherBuckets != nil {
		h.otherDB = h.producerDB
		h.startConsumerOn(h.otherDB, s.otherBuckets)
	}
	for range s.processes {
		h.startRelay()
	}
	h.load = startLoad(t, h.producerDB)
	h.await("the work of all consumers and relays", h.allWork)
	if s.copies {
		h.await("a duplicate that needs no claim", func() bool { return h.shortcuts() > 0 })
	}
	h.awaitEffects(time.Now())
	return h
}

func (h *harness) startDatabases() {
	h.t.Helper()
	if h.setup.failing != noDatabase {
		h.failingDB = startPair(h.t, h.setup)
		h.pair = h.failingDB.pair
	}
	switch h.setup.failing {
	case noDatabase:
		h.producerDB = startSingle(h.t, h.setup)
		h.consumerDB = h.producerDB
	case sharedDatabase:
		h.producerDB, h.consumerDB = h.failingDB, h.failingDB
	case consumersDatabase:
		h.producerDB, h.consumerDB = startSingle(h.t, h.setup), h.failingDB
	case producersDatabase:
		h.producerDB, h.consumerDB = h.failingDB, startSingle(h.t, h.setup)
	}
	if h.setup.beforeStart != nil {
		h.setup.beforeStart(h.failingDB)
	}
	if h.setup.followsLog {
		createPublication(h.t, h.producerDB)
	}
}

func (h *harness) allWork() bool {
	for _, c := range h.consumers {
		if stats := c.inbox.Stats(); stats.Processed+stats.Stored == 0 {
			return false
		}
	}
	for _, relay := range h.relays {
		if relay.published() == 0 || h.setup.followsLog && relay.relay.Stats().FromLog == 0 {
			return false
		}
	}
	return true
}

// await waits for a state. It fails at the deadline, or if a consumer or relay has ended by itself.
func (h *harness) await(what string, reached func() bool) {
	h.t.Helper()
	for began := time.Now(); !reached(); time.Sleep(tick) {
		for p := range h.running {
			select {
			case <-p.ended:
				h.t.Fatalf("waiting for %s: a process has ended: %v", what, p.err)
			default:
			}
		}
		if time.Since(began) > deadline {
			h.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// awaitLog waits for a line of Semel's log that has all parts.
func (h *harness) awaitLog(parts ...string) {
	h.t.Helper()
	h.await(fmt.Sprintf("%q in the log", parts), func() bool { return h.log.Has(parts...) })
}

// awaitChanges waits until the writers have committed n further changes.
func (h *harness) awaitChanges(n int64) {
	h.t.Helper()
	want := h.load.committed.Load() + n
	h.await("further changes", func() bool { return h.load.committed.Load() >= want })
}

// awaitEffects waits until every account has the effect of a change made after the moment.
// It returns how long after the moment that was.
func (h *harness) awaitEffects(moment time.Time) (took time.Duration) {
	h.t.Helper()
	h.await("new effects in all accounts", func() (resumed bool) {
		took, resumed = h.tables().Resume(moment, accounts)
		return resumed
	})
	return took
}

// awaitResume is awaitEffects after a failure. The line of the situation shows the longest of these times.
func (h *harness) awaitResume(moment time.Time) {
	h.t.Helper()
	h.resume = max(h.resume, h.awaitEffects(moment))
	continued, _ := h.tables().Continued(moment, accounts) // the effects that were just awaited are among them
	h.continued = max(h.continued, continued)
}

func (h *harness) tables() clusters.Tables {
	h.t.Helper()
	// The effects come first, so that each one's change is visible too.
	var effects []clusters.Effect
	for _, d := range []*database{h.otherDB, h.consumerDB} {
		if d != nil {
			effects = append(effects, rowsOf[clusters.Effect](h.t, d, `SELECT change, applied FROM public.effects ORDER BY position`)...)
		}
	}
	return clusters.Tables{Effects: effects, Changes: rowsOf[clusters.Change](h.t, h.producerDB, `SELECT id, account, number, written FROM public.changes`)}
}

// total adds up one count of all consumers.
func (h *harness) total(of func(inbox.Stats) int64) (sum int64) {
	for _, c := range h.consumers {
		sum += of(c.inbox.Stats())
	}
	return sum
}

// shortcuts adds up the duplicates that a read has proved.
func (h *harness) shortcuts() (sum int) {
	for _, c := range h.consumers {
		sum += int(testhook.Of(c.inbox).Shortcuts())
	}
	return sum
}

// note adds a figure to the line of the situation.
func (h *harness) note(name string, value int) {
	h.notes = append(h.notes, fmt.Sprintf("%s=%d", name, value))
}

// finish ends a situation in which no commit was lost. Every count must be 0, and no
// consumer may have reported a loss.
func (h *harness) finish() {
	h.t.Helper()
	require.Zero(h.t, h.count(), "PROMISE BROKEN")
	h.requireNoAlarm()
}

// count ends the load, lets the system settle, and prints the line of the situation.
func (h *harness) count() clusters.Count {
	h.t.Helper()
	h.awaitChanges(100)
	h.load.stop()
	h.settle()
	for p := range h.running {
		p.stop()
		require.NoError(h.t, p.err, "stop a consumer or relay")
	}

	tables := h.tables()
	count := tables.Count()
	if h.setup.unordered {
		count.Reordered = 0
		h.notes = append(h.notes, "order=unchecked")
	}
	if h.provider != nil {
		invoiced, doubled := h.provider.count(h.t)
		count.Lost = max(count.Lost, len(tables.Changes)-invoiced)
		count.Doubled += doubled
		h.note("invoices", invoiced+doubled)
	}
	if h.setup.copies {
		h.note("shortcuts", h.shortcuts())
	}
	dead := pgserver.Query[int](h.t, h.consumerDB.primary(), `SELECT count(*) FROM semel.dead_letters`)
	h.print(fmt.Sprintf("%s continued=%.1fs resume=%.1fs attempts=%d dead=%d", count, h.continued.Seconds(), h.resume.Seconds(), h.attemptsUsed(), dead))
	finished.Add(1)
	require.Zero(h.t, dead, "dead letters")
	if h.setup.maxBatch > 1 {
		require.Positive(h.t, h.total(func(s inbox.Stats) int64 { return s.Batches }), "the situation did not happen: no batch was formed")
	}
	return count
}

func (h *harness) attemptsUsed() int64 {
	return h.total(func(s inbox.Stats) int64 { return s.FailedAttempts })
}

// settle waits until each change has an effect or is reported as lost, or until no further effects come.
// It has no deadline while effects come, because a busy machine may need minutes for the backlog.
func (h *harness) settle() {
	h.t.Helper()
	for effects, settled := 0, false; !settled; {
		since := time.Now()
		h.await("the next effects", func() bool {
			tables, before := h.tables(), effects
			effects = len(tables.Effects)
			progress := effects != before
			settled = len(h.unreported(tables)) == 0 || !progress && time.Since(since) > standstill
			return settled || progress
		})
		time.Sleep(tick)
	}
}

func (h *harness) print(result string) {
	h.printed = true
	printLine(h.t, strings.Join(append([]string{result}, h.notes...), " "))
}

func printLine(t *testing.T, result string) {
	t.Helper()
	fmt.Println("CLUSTERS", strings.TrimPrefix(t.Name(), "Test"), result)
}

// explain gives a situation that ended early its line, and shows Semel's log after a failure or with -v.
func (h *harness) explain() {
	if !h.printed && !h.t.Skipped() {
		h.print("FAILED before the count")
	}
	if h.t.Failed() || testing.Verbose() {
		h.t.Logf("Semel's log:\n%.20000s", &h.log)
	}
}
