package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/memory"
)

const (
	// nameHeader carries the name of a message to the handler and into its dead letter.
	nameHeader = "mixed-name"

	// stallTimeout is how long the engine may stand still before it is at rest.
	stallTimeout = 45 * time.Second

	day = 24 * time.Hour
)

// userTables has no unique constraint, which could hide a doubled effect. A row of
// handled_before is an id that the service handled before it used Semel.
const userTables = `
	CREATE TABLE took (name text NOT NULL, moment bigint NOT NULL, day int NOT NULL, edited bool NOT NULL DEFAULT false, ` + writerColumns + `);
	CREATE TABLE handled_before (id text NOT NULL)`

// world surrounds the service: its broker, database and provider, an operator, and time.
// One goroutine plays the steps, while the service runs concurrently.
type world struct {
	request
	pool      *pgxpool.Pool // the operator's, which never fails
	queue     *memory.Queue
	topic     *topic // nil without AutoRecover
	provider  *provider
	seen      *observations
	consumers []*consumer

	// shortcuts has a function for each process so far, which counts the duplicates that needed no claim.
	shortcuts []func() int64

	// outages counts the faults that have not ended.
	outages sync.WaitGroup

	// acknowledged counts the acknowledgements that the broker has received.
	acknowledged atomic.Int64

	// paused reports that the operator has paused the consumer.
	paused bool

	// backup and restoredAt are zero before their steps.
	backup     *backup
	restoredAt time.Time

	// timersOf holds the names of the timers that the steps have set, by day.
	timersOf      map[int][]string
	timerAttempts atomic.Int64

	// originals holds the first record of each message.
	originals []*record

	mu      sync.Mutex // guards records
	records []*record
}

// record is one entry in the broker. A resent message has a new one, and a redelivered one does not.
type record struct {
	sent
	offset int
	day    int
}

// broken is the error that ends a history with a verdict.
type broken struct{ verdict }

func (b *broken) Error() string { return b.Broken + ": " + b.Detail }

func playHistory(ctx context.Context, r request) (a answer) {
	w := &world{request: r, queue: memory.NewQueue("mixed"), provider: &provider{}, seen: &observations{}, timersOf: map[int][]string{}}
	err := w.play(ctx)
	if w.topic != nil && w.topic.err != nil {
		err = w.topic.err
	}
	if b, ok := errors.AsType[*broken](err); ok {
		a.Verdict = b.verdict
	} else if err != nil {
		a.Verdict = verdict{Broken: harnessFailed, Detail: err.Error()}
	}
	for _, count := range w.shortcuts {
		a.Shortcuts += count()
	}
	return a
}

func (w *world) play(ctx context.Context) (err error) {
	w.pool, err = pgxpool.New(ctx, w.URL)
	if err != nil {
		return err
	}
	if err := w.emptyTables(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(progressCheckers, w.History.Settings.has) {
		return w.playProgress(ctx)
	}
	if w.History.Settings.has(autoRecover) {
		w.topic, err = newTopic()
		if err != nil {
			return err
		}
	}
	if err := w.startService(); err != nil {
		return err
	}
	for i, s := range w.History.Steps {
		w.awaitProgress(s.After)
		if err := errors.Join(w.replaceCrashed(), w.take(ctx, s)); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return w.finish(ctx)
}

// awaitProgress waits for n handovers or runs of the handler, unless the service seems idle.
func (w *world) awaitProgress(n int) {
	const idle = 30 * time.Millisecond
	last, since := w.seen.clock.Load(), time.Now()
	for end := last + int64(n); last < end && time.Since(since) < idle; time.Sleep(time.Millisecond) {
		if now := w.seen.clock.Load(); now != last {
			last, since = now, time.Now()
		}
	}
}

func (w *world) take(ctx context.Context, s step) error {
	switch s.Do {
	case send:
		w.send(ctx, s.Messages)
	case resend, redeliver:
		w.sendAgain(ctx, s)
	case fix:
		w.seen.fix(picked(s, w.seen.unfixed()))
	case settle:
		return w.settle(ctx)
	case pause:
		return w.pause(ctx)
	case resume:
		return w.resume(ctx)
	case setTimer, moveTimer, cancelTimer:
		return w.changeTimers(ctx, s)
	case backUp:
		return w.backUp(ctx)
	case restore, restoreAndDeploy:
		return w.restore(ctx, s)
	case rewriteRecords:
		return w.rewriteRecords(ctx)
	case passDays:
		return w.passDays(ctx, s.Days)
	case restart, reconfigure:
		return w.restart(s)
	case crash:
		w.consumers[s.Pick%len(w.consumers)].crashAt(s.At)
	case databaseAway:
		w.cutOff(&w.consumers[s.Pick%len(w.consumers)].link, s)
	case tableLocked:
		return w.lockRecords(ctx, s.For)
	case limitAccount:
		w.provider.refusals[s.Pick%len(accounts)].Add(int64(s.Times))
	case providerAway:
		w.provider.outages.Add(1)
		w.endOutage(s.For, func() { w.provider.outages.Add(-1) })
	default:
		return w.operate(ctx, s)
	}
	return nil
}

// finish stops the faults, and asks the checker after each of the last steps. All failures are
// fixed, all letters are replayed, and each message comes once more.
func (w *world) finish(ctx context.Context) error {
	for _, c := range w.consumers {
		c.disarm()
	}
	steps := []step{{Do: settle}, {Do: fix, All: true}, {Do: resend, All: true}}
	if w.seen.today() > 0 { // copies must be recognised up to the last day of the retention
		steps = append(steps, step{Do: passDays, Days: retentionDays - 1}, step{Do: resend, All: true})
	}
	for _, s := range steps {
		if err := errors.Join(w.take(ctx, s), w.settleAndCheck(ctx)); err != nil {
			return err
		}
		if s.Do == fix || s.Do == resend {
			if err := w.replayUntilNoneIsOpen(ctx); err != nil {
				return err
			}
		}
	}
	return w.stopService()
}

// emptyTables removes the earlier history. Its sessions may still be ending.
func (w *world) emptyTables(ctx context.Context) error {
	_, err := w.pool.Exec(ctx, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = $1`, w.serviceName())
	if err != nil {
		return err
	}
	_, err = w.pool.Exec(ctx, `
		DELETE FROM took; DELETE FROM handled_before; DELETE FROM inbox_messages; DELETE FROM dead_letter_jobs;
		DELETE FROM dead_letters; DELETE FROM calls; DELETE FROM processed_messages; DELETE FROM attempt_journal;
		DELETE FROM key_versions; DELETE FROM outbox; DELETE FROM decisions; DELETE FROM consumers;
		DELETE FROM partition_offsets; DELETE FROM losses; DELETE FROM timers; DELETE FROM wanted; DELETE FROM fired;
		DELETE FROM accounts; DELETE FROM rates; DELETE FROM relays; DELETE FROM outbox_destination; UPDATE relay_leases SET owner = NULL, expires_at = '-infinity'`)
	return err
}

// consumerName differs between histories, because the locks of keys span all schemas of a database.
func (w *world) consumerName() string { return w.Schema }

func (w *world) serviceName() string { return w.Schema + "_service" }

// send publishes new messages.
func (w *world) send(ctx context.Context, messages []sent) {
	for _, m := range messages {
		w.seen.announce(m)
		r := w.newRecord(m)
		w.originals = append(w.originals, r)
		w.publish(ctx, r, false)
	}
}

// sendAgain publishes copies. A producer's copy of a message without an id would be a new message.
func (w *world) sendAgain(ctx context.Context, s step) {
	for _, r := range picked(s, w.originals) {
		switch {
		case s.Do == resend && r.ID != "":
			w.publish(ctx, w.newRecord(r.sent), false)
		case s.Do == redeliver || !r.anonymous():
			w.publish(ctx, r, true)
		}
	}
}

func (w *world) newRecord(m sent) *record {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &record{sent: m, offset: len(w.records), day: w.seen.today()}
	w.records = append(w.records, r)
	return r
}

// publish queues a reference to the record. The queue keeps the order of each key, and redelivers.
func (w *world) publish(ctx context.Context, r *record, redelivered bool) {
	reference := &handler.Message{ID: strconv.Itoa(r.offset), Key: []byte(r.Key), Type: strconv.FormatBool(redelivered)}
	if w.topic != nil {
		w.topic.publish(ctx, reference)
		return
	}
	w.queue.Publish(ctx, []*handler.Message{reference})
}

// resolve returns the record of a reference, and its message as a source delivers it.
func (w *world) resolve(reference *handler.Message) (*record, *handler.Message) {
	offset, _ := strconv.Atoi(reference.ID)
	w.mu.Lock()
	r := w.records[offset]
	w.mu.Unlock()
	msg := &handler.Message{
		ID: r.ID, AliasID: r.AliasID, Type: r.Type, Key: []byte(r.Key), Version: r.Version, Payload: []byte(r.Body),
		Headers: handler.Headers{{Name: nameHeader, Value: []byte(r.Name)}},
		Origin:  handler.Origin{Transport: "rabbitmq", Topic: "mixed", Redelivered: reference.Origin.Redelivered || reference.Type == "true"},
	}
	if w.History.Settings.has(derivedKeys) && r.Key != "" {
		msg.Key = append(msg.Key, '/')
		if !w.History.Settings.has(versionGuard) { // a guard's entity is the received key
			msg.Key = append(msg.Key, r.Name...)
		}
	}
	if r.HasPosition {
		msg.Origin.Transport, msg.Origin.Position = "kafka", reference.ID
		msg.Origin.Time = time.Now().Add(time.Duration(r.day-w.seen.today()) * day)
	}
	return r, msg
}

func nameOf(msg *handler.Message) string {
	if isTimer(msg) {
		return msg.ID
	}
	name, _ := msg.Headers.First(nameHeader)
	return string(name)
}

// picked returns the values that a step selects.
func picked[T any](s step, values []T) []T {
	if s.All || len(values) == 0 {
		return values
	}
	return values[s.Pick%len(values):][:1]
}

func (w *world) startService() error {
	w.consumers = make([]*consumer, 1, 2)
	if w.History.Settings.has(twoProcesses) {
		w.consumers = w.consumers[:2]
	}
	for i := range w.consumers {
		if err := w.start(i, w.History.Settings); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) stopService() (err error) {
	for _, c := range w.consumers {
		err = errors.Join(err, c.stop())
	}
	return err
}

// restart replaces one process, as a deploy does.
func (w *world) restart(s step) error {
	i := s.Pick % len(w.consumers)
	settings := w.consumers[i].settings
	if s.Do == reconfigure {
		settings = s.Settings
	}
	if err := w.consumers[i].stop(); err != nil {
		return err
	}
	return w.start(i, settings)
}

// replaceCrashed does the job of a supervisor.
func (w *world) replaceCrashed() error {
	for i, c := range w.consumers {
		if c.hasEnded() {
			if err := w.restart(step{Do: restart, Pick: i}); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutOff schedules the outages of the database for one process. Each begins between a
// statement and its answer.
func (w *world) cutOff(l *link, s step) {
	if s.Times == 0 {
		return
	}
	s.Times--
	l.afterWrites(s.Writes, func() {
		w.seen.disturb()
		l.block()
		time.AfterFunc(s.For, l.unblock)
		w.cutOff(l, s)
	})
}

// lockRecords blocks all writes of records, as a careless migration does.
func (w *world) lockRecords(ctx context.Context, d time.Duration) error {
	conn, err := pgx.Connect(ctx, w.URL)
	if err != nil {
		return err
	}
	w.seen.disturb()
	w.outages.Go(func() {
		defer func() { _ = conn.Close(ctx) }()
		_, _ = conn.Exec(ctx, fmt.Sprintf(`BEGIN; LOCK processed_messages IN SHARE MODE; SELECT pg_sleep(%f); COMMIT`, d.Seconds()))
	})
	return nil
}

func (w *world) endOutage(after time.Duration, end func()) {
	w.outages.Go(func() {
		time.Sleep(after)
		end()
	})
}

// countDue counts the stored messages that are neither dead nor behind a dead one, and the timers of today.
const countDue = `
	SELECT count(*) + (SELECT count(*) FROM timers WHERE due_at < now() + interval '1 hour') FROM inbox_messages AS m
	WHERE m.ready_at IS NOT NULL OR NOT EXISTS (
		SELECT FROM inbox_messages AS dead
		WHERE dead.parked_at IS NOT NULL AND dead.key_hash = m.key_hash AND dead.seq <= m.seq
	)`

// settle ends a pause, and waits until the broker has nothing left and no stored message is due.
// It gives up only if both stand still, because a long history takes minutes on a busy machine.
func (w *world) settle(ctx context.Context) error {
	if err := w.resume(ctx); err != nil {
		return err
	}
	w.outages.Wait()
	type progress struct{ acknowledged, due, records int64 }
	var last progress
	for moved, expired := time.Now(), time.Now(); time.Since(moved) < stallTimeout; time.Sleep(tick) {
		if err := w.replaceCrashed(); err != nil {
			return err
		}
		began := w.seen.now()
		if w.seen.isDisturbed() && time.Since(expired) > 300*time.Millisecond {
			if err := w.expireLeases(ctx); err != nil {
				return err
			}
			expired = time.Now()
		}
		now := progress{acknowledged: w.acknowledged.Load(), records: last.records}
		if w.isAcknowledged(ctx) {
			if err := w.pool.QueryRow(ctx, countDue).Scan(&now.due); err != nil {
				return err
			}
			if now.due == 0 {
				w.seen.calm(began)
				return nil
			}
		} else if time.Since(moved) > stallTimeout/2 { // a long call of ProcessBatch acknowledges nothing before its end
			if err := w.pool.QueryRow(ctx, `SELECT count(*) FROM processed_messages`).Scan(&now.records); err != nil {
				return err
			}
		}
		if now != last {
			last, moved = now, time.Now()
		}
	}
	return w.noEnd(ctx)
}

// isAcknowledged reports whether the broker has no message left. It waits a moment for that.
func (w *world) isAcknowledged(ctx context.Context) bool {
	if w.topic != nil {
		time.Sleep(4 * tick)
		return w.isReadToItsEnd(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, tick)
	defer cancel()
	return w.queue.Wait(ctx) == nil
}

// expireLeases spares the test the minute for which a fault can leave messages leased.
func (w *world) expireLeases(ctx context.Context) error {
	_, err := w.pool.Exec(ctx, `
		UPDATE inbox_messages SET ready_at = clock_timestamp()
		WHERE ctid IN (SELECT ctid FROM inbox_messages WHERE lease_owner IS NOT NULL FOR UPDATE SKIP LOCKED)`)
	return err
}

func (w *world) noEnd(ctx context.Context) error {
	var waiting string
	err := w.pool.QueryRow(ctx, `
		SELECT coalesce(string_agg(concat_ws(' ', message, state, ready_at - now(), errors[1]), E'\n'), '') FROM stored`).Scan(&waiting)
	if err != nil {
		return err
	}
	// The stacks tell a deadlock from a process that got no processor.
	var stacks strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil {
		return err
	}
	return &broken{verdict{noEnd, fmt.Sprintf("All deliveries are acknowledged: %t. The inbox holds:\n%s\nThe last warnings:\n%s\n%s",
		w.isAcknowledged(ctx), waiting, w.seen.lastWarnings(), &stacks)}}
}

// passDays moves all stored times into the past while the service is stopped, and then purges.
func (w *world) passDays(ctx context.Context, days int) error {
	if err := w.stopService(); err != nil {
		return err
	}
	w.outages.Wait()
	letters, err := w.letters(ctx, "")
	if err != nil {
		return err
	}
	w.seen.noteLetters(letters) // the purge may delete them
	w.seen.passDays(days)
	var updates string
	err = w.pool.QueryRow(ctx, `
		SELECT string_agg(format('UPDATE %I SET %s;', name, assignments), ' ')
		FROM (
			SELECT c.relname AS name, string_agg(format('%1$I = %1$I - interval ''%2$s days''', a.attname, $2::int), ', ') AS assignments
			FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid
			WHERE c.relnamespace = $1::text::regnamespace AND c.relkind = 'r' AND a.atttypid = 'timestamptz'::regtype
				AND c.relname !~ '^(activity|relay|schema|archive|dead_letter_(changes|backlog|entries|kinds|groups|minutes))'
			GROUP BY c.relname
		) AS tables`, w.Schema, days).Scan(&updates)
	if err != nil {
		return err
	}
	if _, err := w.pool.Exec(ctx, updates); err != nil {
		return err
	}
	if err := w.purge(ctx); err != nil {
		return err
	}
	for i, c := range w.consumers {
		if err := w.start(i, c.settings); err != nil {
			return err
		}
	}
	return nil
}

// provider does work once for each idempotency key. It is safe for concurrent use.
type provider struct {
	// outages counts the faults that make it unavailable.
	outages atomic.Int64

	// refusals counts, for each account, the requests that it will still refuse.
	refusals [2]atomic.Int64

	// works maps each key to the name of its message.
	works sync.Map
}

var errProviderAway = handler.Unavailable(errors.New("the provider gave no answer"))

// call does the work of a message. During an outage the answer is lost, and for half
// of the keys the request too.
func (p *provider) call(key, name string) error {
	away := p.outages.Load() > 0
	if !away || key[0]%2 == 0 {
		p.works.Store(key, name)
	}
	return p.ping()
}

func (p *provider) ping() error {
	if p.outages.Load() > 0 {
		return errProviderAway
	}
	return nil
}

// worksByName counts the works of each message.
func (p *provider) worksByName() map[string]int {
	counts := map[string]int{}
	for _, name := range p.works.Range {
		counts[name.(string)]++
	}
	return counts
}
