package health

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/story"
)

//go:embed queries/*.sql
var queryFiles embed.FS

const (
	// MaxCauses bounds [State.Causes].
	MaxCauses = 20

	// maxCounted bounds the events, calls and attempts that are read, and maxLooked the
	// stored messages of one consumer.
	maxCounted int64 = 100_000
	maxLooked  int64 = 10_000
)

// DB is a pool or a connection. A transaction would not survive a missing privilege.
type DB = lostcommits.DB

// Store reads the state of one schema. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	letters   dlq.Store
	inbox     inbox.Store
	blocked   blockedkeys.Finder
	losses    lostcommits.Store
	pauses    consumerpause.Store
	stories   story.Store
	decisions audit.Store
}

// NewStore returns the store of a schema, whose name must be valid and not empty. It does no I/O.
func NewStore(schemaName string) Store {
	return Store{
		sql:       sqlfiles.Load(queryFiles, schemaName),
		letters:   dlq.NewStore(schemaName),
		inbox:     inbox.NewStore(schemaName),
		blocked:   blockedkeys.NewFinder(schemaName),
		losses:    lostcommits.NewStore(schemaName),
		pauses:    consumerpause.NewStore(schemaName),
		stories:   story.NewStore(schemaName),
		decisions: audit.NewStore(schemaName),
	}
}

// Read returns the state. It never fails: a part with an error is listed in [State.Unread].
// It needs only the operator's privileges, and no prepared statement. If ctx has a deadline,
// each part gets half of the remaining time, so that a locked table cannot hide the others.
func (s Store) Read(ctx context.Context, db DB) *State {
	r := reading{Store: s, db: unprepared{db}, state: &State{At: time.Now().UTC()}, consumers: map[string]*Consumer{}}
	r.part(ctx, PartConsumers, r.readConsumers)
	r.part(ctx, PartLosses, r.readLosses)
	r.part(ctx, PartActivity, r.readActivity)
	r.part(ctx, PartCalls, r.readCalls)
	r.part(ctx, PartLetters, r.readLetters)
	r.part(ctx, PartEvents, r.readEvents)
	r.part(ctx, PartMessages, r.readMessages)
	r.state.Consumers = slices.SortedFunc(maps.Values(r.consumers), func(a, b *Consumer) int { return cmp.Compare(a.Name, b.Name) })
	return r.state
}

// ReadOutbox returns a state with only the events, and needs only the relay's privileges.
// It lacks the pauses of relays, so an unavailable broker shows as [LateEvents].
func (s Store) ReadOutbox(ctx context.Context, db DB) *State {
	r := reading{Store: s, db: unprepared{db}, state: &State{At: time.Now().UTC()}}
	r.part(ctx, PartEvents, func(ctx context.Context) error {
		if err := r.readTime(ctx); err != nil {
			return err
		}
		return r.readEvents(ctx)
	})
	return r.state
}

// unprepared runs queries without prepared statements, which works behind every pooler.
type unprepared struct{ DB }

func (u unprepared) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return u.DB.Query(ctx, sql, append([]any{pgx.QueryExecModeExec}, args...)...)
}

// reading is one call of [Store.Read].
type reading struct {
	Store
	db        DB
	state     *State
	consumers map[string]*Consumer
}

func (r *reading) part(ctx context.Context, part Part, read func(context.Context) error) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	if err := read(ctx); err != nil {
		r.state.Unread = append(r.state.Unread, Unread{part, err})
	}
}

// NameOf names a consumer that is not registered by its id.
func NameOf(name string, id int32) string { return cmp.Or(name, fmt.Sprintf("consumer %d", id)) }

func (r *reading) consumer(name string) *Consumer {
	if r.consumers[name] == nil {
		r.consumers[name] = &Consumer{Name: name}
	}
	return r.consumers[name]
}

func (r *reading) readTime(ctx context.Context) error {
	var now pgtype.Timestamptz
	if err := pgscan.Into(ctx, r.db, []any{pgscan.Time(&now)}, r.sql("now")); err != nil {
		return fmt.Errorf("read the database's time: %w", err)
	}
	r.state.At = msgrow.UTC(now)
	return nil
}

func (r *reading) readConsumers(ctx context.Context) error {
	if err := r.readTime(ctx); err != nil {
		return err
	}
	states, err := r.pauses.List(ctx, r.db)
	if err != nil {
		return err
	}
	for _, state := range states {
		r.consumer(state.Consumer).Operator = state
	}
	return nil
}

func (r *reading) readLosses(ctx context.Context) error {
	open, err := r.losses.List(ctx, r.db, lostcommits.Filter{})
	if err != nil {
		return err
	}
	for _, summary := range lostcommits.Summarize(open) {
		c := r.consumer(summary.Consumer)
		c.Losses = append(c.Losses, summary)
	}
	return nil
}

func (r *reading) readActivity(ctx context.Context) error {
	if err := r.readPresence(ctx); err != nil {
		return fmt.Errorf("find the processes of consumers: %w", err)
	}
	since := r.state.At.Add(-history)
	pauses, err := r.stories.Pauses(ctx, r.db, since)
	if err != nil {
		return err
	}
	for _, p := range pauses {
		if p.Consumer == "" {
			r.state.Outbox.Pauses = append(r.state.Outbox.Pauses, p)
			continue
		}
		c := r.consumer(p.Consumer)
		c.Pauses = append(c.Pauses, p)
	}
	figures, err := r.stories.Figures(ctx, r.db, since, time.Minute)
	if err != nil {
		return err
	}
	for _, f := range figures {
		c := r.consumer(f.Consumer)
		c.Minutes = append(c.Minutes, f)
	}
	return r.readLastErrors(ctx)
}

// readLastErrors finds the errors of failures that are never stored, such as slow timeouts.
func (r *reading) readLastErrors(ctx context.Context) error {
	for _, c := range r.consumers {
		if r.state.failingStreak(c).IsZero() {
			continue
		}
		if err := pgscan.Into(ctx, r.db, []any{&c.LastError}, r.sql("last_error"), c.Name, maxCounted); err != nil {
			return fmt.Errorf("find the last error of %.64q: %w", c.Name, err)
		}
	}
	return nil
}

func (r *reading) readPresence(ctx context.Context) error {
	var name string
	var running, onDemand bool
	var ranUntil, retiredAt, sampledAt pgtype.Timestamptz
	var sample Sample
	targets := []any{
		&name, &running, &onDemand, pgscan.Time(&ranUntil), pgscan.Time(&retiredAt),
		pgscan.Time(&sampledAt), &sample.Backlog, &sample.InBroker, &sample.HasBroker,
	}
	return pgscan.Each(ctx, r.db, targets, func() {
		c := r.consumer(name)
		sample.At = msgrow.UTC(sampledAt)
		c.Running, c.OnDemand, c.Sample = running, onDemand, sample
		c.RanUntil, c.RetiredAt = msgrow.UTC(ranUntil), msgrow.UTC(retiredAt)
	}, r.sql("presence"))
}

func (r *reading) readCalls(ctx context.Context) error {
	var name string
	var id int32
	var unknown Count
	var isPartial, foundAny bool
	err := pgscan.Each(ctx, r.db, []any{&name, &id, &unknown.N, &unknown.AtLeast}, func() {
		r.consumer(NameOf(name, id)).UnknownCalls = unknown
		isPartial, foundAny = unknown.AtLeast, foundAny || unknown.N > 0
	}, r.sql("calls"), maxCounted)
	if err != nil {
		return fmt.Errorf("count calls with an unknown outcome: %w", err)
	}
	if isPartial && !foundAny {
		return fmt.Errorf("count calls with an unknown outcome: more than %d calls are open", maxCounted)
	}
	return nil
}

func (r *reading) readLetters(ctx context.Context) error {
	totals, err := r.letters.Totals(ctx, r.db, dlq.Filter{State: dlq.Open})
	if err != nil {
		return err
	}
	for _, t := range totals {
		c := r.consumer(NameOf(t.Consumer, t.ConsumerID))
		c.Dead += t.Count
		if t.Reason == dlq.CallUnknown {
			c.DeadOfCalls += t.Count
		}
	}
	r.state.Causes, err = r.letters.Groups(ctx, r.db, dlq.Filter{Limit: MaxCauses})
	return err
}

func (r *reading) readEvents(ctx context.Context) error {
	o := &r.state.Outbox
	byState := map[string]*Events{"pending": &o.Pending, "free": &o.Free, "failing": &o.Failing, "quarantined": &o.Quarantined}
	var state string
	var e Events
	var oldest, since pgtype.Timestamptz
	targets := []any{&state, &e.Count.N, &e.Count.AtLeast, pgscan.Time(&oldest), pgscan.Time(&since), &e.Error, &o.Relays}
	err := pgscan.Each(ctx, r.db, targets, func() {
		e.Oldest, e.Since = msgrow.UTC(oldest), msgrow.UTC(since)
		*byState[state] = e
	}, r.sql("events"), maxCounted)
	if err != nil {
		return fmt.Errorf("count unpublished events: %w", err)
	}
	return nil
}

func (r *reading) readMessages(ctx context.Context) error {
	status, err := r.inbox.Status(ctx, r.db)
	if err != nil {
		return err
	}
	for _, stored := range status.Consumers {
		c := r.consumer(NameOf(stored.Consumer, stored.ConsumerID))
		c.Stored, c.StoredAtLeast = stored, status.AtLeast
		if err := r.readFailures(ctx, c); err != nil {
			return fmt.Errorf("find the failing messages of %.64q: %w", c.Name, err)
		}
		if stored.Behind == 0 && !c.StoredAtLeast { // no message waits for another, as always with PerKey
			continue
		}
		c.Blocked, err = r.blocked.List(ctx, r.db, stored.ConsumerID)
		if err != nil {
			return fmt.Errorf("list the blocked keys of %.64q: %w", c.Name, err)
		}
	}
	return nil
}

func (r *reading) readFailures(ctx context.Context, c *Consumer) error {
	f := &c.Failures
	var since, repeatedSince, last, postponedSince, lastStored pgtype.Timestamptz
	targets := []any{
		&f.Messages.N, &f.Messages.AtLeast, &f.Attempts, pgscan.Time(&since), pgscan.Time(&repeatedSince),
		pgscan.Time(&last), pgscan.Time(&postponedSince), pgscan.Time(&lastStored), &f.Message, &f.Error,
	}
	err := pgscan.Into(ctx, r.db, targets, r.sql("failures"), c.Stored.ConsumerID, maxLooked, repeatedAttempts, repeatedAfter.Microseconds())
	f.Since, f.RepeatedSince, f.PostponedSince = msgrow.UTC(since), msgrow.UTC(repeatedSince), msgrow.UTC(postponedSince)
	f.Last, c.LastStored = msgrow.UTC(last), msgrow.UTC(lastStored)
	return err
}
