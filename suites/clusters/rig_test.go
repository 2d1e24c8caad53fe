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

// rig is the running system of a situation. Only the test's goroutine may use it.
type rig struct {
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
func start(t *testing.T, s setup) *rig {
	t.Helper()
	situation(t)
	if s.transport == nil {
		s.transport = sharedKafka(t)
	}
	s.processes = max(s.processes, 1)
	r := &rig{t: t, setup: s, running: map[*process]bool{}}
	t.Cleanup(r.explain)
	r.startDatabases()
	if s.ledger {
		r.provider = startProvider(t)
	}
	r.startConsumers()
	if s.otherBuckets != nil {
		r.otherDB = r.producerDB
		r.startConsumerOn(r.otherDB, s.otherBuckets)
	}
	for range s.processes {
		r.startRelay()
	}
	r.load = startLoad(t, r.producerDB)
	r.await("the work of all consumers and relays", r.allWork)
	if s.copies {
		r.await("a duplicate that needs no claim", func() bool { return r.shortcuts() > 0 })
	}
	r.awaitEffects(time.Now())
	return r
}

func (r *rig) startDatabases() {
	r.t.Helper()
	if r.setup.failing != noDatabase {
		r.failingDB = startPair(r.t, r.setup)
		r.pair = r.failingDB.pair
	}
	switch r.setup.failing {
	case noDatabase:
		r.producerDB = startSingle(r.t, r.setup)
		r.consumerDB = r.producerDB
	case sharedDatabase:
		r.producerDB, r.consumerDB = r.failingDB, r.failingDB
	case consumersDatabase:
		r.producerDB, r.consumerDB = startSingle(r.t, r.setup), r.failingDB
	case producersDatabase:
		r.producerDB, r.consumerDB = r.failingDB, startSingle(r.t, r.setup)
	}
	if r.setup.beforeStart != nil {
		r.setup.beforeStart(r.failingDB)
	}
	if r.setup.followsLog {
		createPublication(r.t, r.producerDB)
	}
}

func (r *rig) allWork() bool {
	for _, c := range r.consumers {
		if stats := c.inbox.Stats(); stats.Processed+stats.Stored == 0 {
			return false
		}
	}
	for _, relay := range r.relays {
		if relay.published() == 0 || r.setup.followsLog && relay.relay.Stats().FromLog == 0 {
			return false
		}
	}
	return true
}

// await waits for a state. It fails at the deadline, or if a consumer or relay has ended by itself.
func (r *rig) await(what string, reached func() bool) {
	r.t.Helper()
	for began := time.Now(); !reached(); time.Sleep(tick) {
		for p := range r.running {
			select {
			case <-p.ended:
				r.t.Fatalf("waiting for %s: a process has ended: %v", what, p.err)
			default:
			}
		}
		if time.Since(began) > deadline {
			r.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// awaitLog waits for a line of Semel's log that has all parts.
func (r *rig) awaitLog(parts ...string) {
	r.t.Helper()
	r.await(fmt.Sprintf("%q in the log", parts), func() bool { return r.log.Has(parts...) })
}

// awaitChanges waits until the writers have committed n further changes.
func (r *rig) awaitChanges(n int64) {
	r.t.Helper()
	want := r.load.committed.Load() + n
	r.await("further changes", func() bool { return r.load.committed.Load() >= want })
}

// awaitEffects waits until every account has the effect of a change made after the moment.
// It returns how long after the moment that was.
func (r *rig) awaitEffects(moment time.Time) (took time.Duration) {
	r.t.Helper()
	r.await("new effects in all accounts", func() (resumed bool) {
		took, resumed = r.tables().Resume(moment, accounts)
		return resumed
	})
	return took
}

// awaitResume is awaitEffects after a failure. The line of the situation shows the longest of these times.
func (r *rig) awaitResume(moment time.Time) {
	r.t.Helper()
	r.resume = max(r.resume, r.awaitEffects(moment))
	continued, _ := r.tables().Continued(moment, accounts) // the effects that were just awaited are among them
	r.continued = max(r.continued, continued)
}

func (r *rig) tables() clusters.Tables {
	r.t.Helper()
	// The effects come first, so that each one's change is visible too.
	var effects []clusters.Effect
	for _, d := range []*database{r.otherDB, r.consumerDB} {
		if d != nil {
			effects = append(effects, rowsOf[clusters.Effect](r.t, d, `SELECT change, applied FROM public.effects ORDER BY position`)...)
		}
	}
	return clusters.Tables{Effects: effects, Changes: rowsOf[clusters.Change](r.t, r.producerDB, `SELECT id, account, number, written FROM public.changes`)}
}

// total adds up one count of all consumers.
func (r *rig) total(of func(inbox.Stats) int64) (sum int64) {
	for _, c := range r.consumers {
		sum += of(c.inbox.Stats())
	}
	return sum
}

// shortcuts adds up the duplicates that a read has proved.
func (r *rig) shortcuts() (sum int) {
	for _, c := range r.consumers {
		sum += int(testhook.Of(c.inbox).Shortcuts())
	}
	return sum
}

// note adds a figure to the line of the situation.
func (r *rig) note(name string, value int) {
	r.notes = append(r.notes, fmt.Sprintf("%s=%d", name, value))
}

// finish ends a situation in which no commit was lost. Every count must be 0, and no
// consumer may have reported a loss.
func (r *rig) finish() {
	r.t.Helper()
	require.Zero(r.t, r.count(), "PROMISE BROKEN")
	r.requireNoAlarm()
}

// count ends the load, lets the system settle, and prints the line of the situation.
func (r *rig) count() clusters.Count {
	r.t.Helper()
	r.awaitChanges(100)
	r.load.stop()
	r.settle()
	for p := range r.running {
		p.stop()
		require.NoError(r.t, p.err, "stop a consumer or relay")
	}

	tables := r.tables()
	count := tables.Count()
	if r.setup.unordered {
		count.Reordered = 0
		r.notes = append(r.notes, "order=unchecked")
	}
	if r.provider != nil {
		invoiced, doubled := r.provider.count(r.t)
		count.Lost = max(count.Lost, len(tables.Changes)-invoiced)
		count.Doubled += doubled
		r.note("invoices", invoiced+doubled)
	}
	if r.setup.copies {
		r.note("shortcuts", r.shortcuts())
	}
	dead := pgserver.Query[int](r.t, r.consumerDB.primary(), `SELECT count(*) FROM semel.dead_letters`)
	r.print(fmt.Sprintf("%s continued=%.1fs resume=%.1fs attempts=%d dead=%d", count, r.continued.Seconds(), r.resume.Seconds(), r.attemptsUsed(), dead))
	finished.Add(1)
	require.Zero(r.t, dead, "dead letters")
	if r.setup.maxBatch > 1 {
		require.Positive(r.t, r.total(func(s inbox.Stats) int64 { return s.Batches }), "the situation did not happen: no batch was formed")
	}
	return count
}

func (r *rig) attemptsUsed() int64 {
	return r.total(func(s inbox.Stats) int64 { return s.FailedAttempts })
}

// settle waits until each change has an effect or is reported as lost, or until no further effects come.
// It has no deadline while effects come, because a busy machine may need minutes for the backlog.
func (r *rig) settle() {
	r.t.Helper()
	for effects, settled := 0, false; !settled; {
		since := time.Now()
		r.await("the next effects", func() bool {
			tables, before := r.tables(), effects
			effects = len(tables.Effects)
			progress := effects != before
			settled = len(r.unreported(tables)) == 0 || !progress && time.Since(since) > standstill
			return settled || progress
		})
		time.Sleep(tick)
	}
}

func (r *rig) print(result string) {
	r.printed = true
	printLine(r.t, strings.Join(append([]string{result}, r.notes...), " "))
}

func printLine(t *testing.T, result string) {
	t.Helper()
	fmt.Println("CLUSTERS", strings.TrimPrefix(t.Name(), "Test"), result)
}

// explain gives a situation that ended early its line, and shows Semel's log after a failure or with -v.
func (r *rig) explain() {
	if !r.printed && !r.t.Skipped() {
		r.print("FAILED before the count")
	}
	if r.t.Failed() || testing.Verbose() {
		r.t.Logf("Semel's log:\n%.20000s", &r.log)
	}
}
