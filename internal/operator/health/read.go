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

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

//go:embed queries/*.sql
var queryFiles embed.FS

const (
	// MaxCauses bounds [State.Causes].
	MaxCauses = 20

	// maxCounted is the default limit of a count, as in the status of an inbox and an outbox.
	maxCounted int64 = 1_000_000

	// maxExamined bounds the events, calls and attempts that are examined one by one, and
	// maxScanned the stored messages of one consumer.
	maxExamined int64 = 100_000
	maxScanned  int64 = 10_000
)

// DB is a pool or a connection. It must not be a transaction, because one missing privilege would abort
// the transaction, and all later reads would fail.
type DB interface {
	lostcommits.DB
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Store reads the state of one schema. It is safe for concurrent use.
type Store struct {
	limit     int64 // the number of rows at which a count stops
	sql       sqlfiles.Set
	letters   dlqstore.Store
	inbox     inboxstore.Store
	outbox    outboxstore.Store
	blocked   blockedkeys.Finder
	losses    lostcommits.Store
	pauses    consumerpause.Store
	histories history.Store
}

// NewStore returns the store of a schema, whose name must be valid and not empty. It does no I/O.
func NewStore(schemaName string) Store {
	return Store{
		limit:     maxCounted,
		sql:       sqlfiles.Load(queryFiles, schemaName),
		letters:   dlqstore.New(schemaName),
		inbox:     inboxstore.New(schemaName),
		outbox:    outboxstore.New(schemaName),
		blocked:   blockedkeys.NewFinder(schemaName),
		losses:    lostcommits.NewStore(schemaName),
		pauses:    consumerpause.NewStore(schemaName),
		histories: history.NewStore(schemaName),
	}
}

// WithLimit returns a store whose counts stop at rows, which must be less than a million.
func (s Store) WithLimit(rows int64) Store {
	s.limit = rows
	return s
}

// Read returns the state. It never fails: a part with an error is listed in [State.Unread].
// It needs only the operator's privileges, and no prepared statement. If ctx has a deadline,
// each part gets half of the remaining time, so that a locked table cannot hide the others.
func (s Store) Read(ctx context.Context, db DB) *State {
	r := reading{Store: s, db: unprepared{db}, state: &State{At: time.Now().UTC()}, consumers: map[string]*Consumer{}}
	r.part(ctx, PartConsumers, r.readConsumers)
	r.part(ctx, PartEvents, r.countEvents, r.readOutboxStatus) // early: if the table consumers is locked, all later parts wait
	r.part(ctx, PartLosses, r.readLosses)
	r.part(ctx, PartActivity, r.readActivity, r.readVacuum)
	r.part(ctx, PartCalls, r.countCalls, r.checkCalls)
	r.part(ctx, PartLetters, r.countLetters, r.readCauses)
	r.part(ctx, PartMessages, r.countMessages, r.explainMessages)
	r.state.Consumers = slices.SortedFunc(maps.Values(r.consumers), func(a, b *Consumer) int { return cmp.Compare(a.Name, b.Name) })
	return r.state
}

// ReadOutbox returns a state with only the events, and needs only the relay's privileges.
// It lacks the outages of relays, so an unavailable broker shows as [LateEvents].
func (s Store) ReadOutbox(ctx context.Context, db DB) *State {
	r := reading{Store: s, db: unprepared{db}, state: &State{At: time.Now().UTC()}}
	r.part(ctx, PartEvents, func(ctx context.Context) error {
		if err := r.readTime(ctx); err != nil {
			return err
		}
		return r.countEvents(ctx)
	}, r.readOutboxStatus)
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

// part reads one part of the state. It runs the steps until one fails, and then lists the part as unread.
// The first step reads the part's counts, and a further step reads their details.
func (r *reading) part(ctx context.Context, part Part, steps ...func(context.Context) error) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	for i, step := range steps {
		if err := step(ctx); err != nil {
			r.state.Unread = append(r.state.Unread, Unread{Part: part, Err: err, HasCounts: i > 0})
			return
		}
	}
}

// truncateIf marks the counts of a part as lower bounds, if isTruncated is set.
func (r *reading) truncateIf(isTruncated bool, part Part) {
	if isTruncated && !slices.Contains(r.state.Truncated, part) {
		r.state.Truncated = append(r.state.Truncated, part)
	}
}

// NameOf returns name. A consumer that is not registered has none, and is named after its id.
func NameOf(name string, id int32) string { return cmp.Or(name, fmt.Sprintf("consumer %d", id)) }

// consumer returns the state of the named consumer, and adds it if it is new.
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

// readConsumers reads the database's time, and the registered consumers with their operators' pauses.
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

// readLosses reads the open losses of both kinds: commits that a failover or a restore has removed, and records
// that Kafka has deleted unread. The filter's field Deleted adds the second kind. That kind pauses no consumer,
// and does not count as undecided.
func (r *reading) readLosses(ctx context.Context) error {
	open, err := r.losses.List(ctx, r.db, lostcommits.Filter{Deleted: true})
	if err != nil {
		return err
	}
	for _, l := range open {
		if l.Decision == lostcommits.Undecided && !l.Deleted {
			r.consumer(l.Consumer).UndecidedLosses++
		}
	}
	for _, summary := range lostcommits.Summarize(open) {
		c := r.consumer(summary.Consumer)
		if summary.State == lostcommits.Deleted {
			c.Deleted = summary
			continue
		}
		c.Losses = append(c.Losses, summary)
	}
	return nil
}

// readActivity reads the reports that processes write about themselves: whether they run, their outages,
// their counts for each minute, and their alarms.
func (r *reading) readActivity(ctx context.Context) error {
	if err := r.readPresence(ctx); err != nil {
		return fmt.Errorf("find the processes of consumers: %w", err)
	}
	since := r.state.At.Add(-lookBack)
	outages, err := r.histories.Pauses(ctx, r.db, since) // package history calls an outage a pause
	if err != nil {
		return err
	}
	// Open outages come first. So some may be missing only if the list is full and ends with an open one.
	r.state.OutagesCut = len(outages) == listedOutages && outages[listedOutages-1].EndedAt.IsZero()
	for _, p := range outages {
		if p.Consumer == "" { // the outage of a relay
			r.state.Outbox.Outages = append(r.state.Outbox.Outages, p)
			continue
		}
		c := r.consumer(p.Consumer)
		c.Outages = append(c.Outages, p)
	}
	minutes, err := r.histories.Figures(ctx, r.db, since, time.Minute)
	if err != nil {
		return err
	}
	for _, m := range minutes {
		c := r.consumer(m.Consumer)
		c.Minutes = append(c.Minutes, m)
	}
	if err := r.readAlarms(ctx, since); err != nil {
		return fmt.Errorf("read the alarms of consumers: %w", err)
	}
	return r.readLastErrors(ctx)
}

// readLastErrors reads the latest error of each consumer whose attempts nearly all fail. The inbox may have
// no error to show for it, because some failing messages are never stored, as with slow timeouts.
// It also reads whether those failures have ended.
func (r *reading) readLastErrors(ctx context.Context) error {
	for _, c := range r.consumers {
		if r.state.failingStreak(c).IsZero() {
			continue
		}
		if err := pgscan.Into(ctx, r.db, []any{&c.LastError, &c.Repaired}, r.sql("last_error"), c.Name, maxExamined, time.Minute.Microseconds()); err != nil {
			return fmt.Errorf("find the last error of %.64q: %w", c.Name, err)
		}
	}
	return nil
}

// readPresence reads whether each consumer runs, when it last did, and the last count of its backlog.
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
