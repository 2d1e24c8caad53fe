package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sequences"
	"github.com/semel-go/semel/schema"
)

// inspectEvery is how often a relay inspects its table and sequence, apart from its reads.
const inspectEvery = time.Second

// errTableChanged ends a [run], because the relay's state refers to another table or sequence.
var errTableChanged = errors.New("the outbox has changed")

// table reads the outbox, and checks that it is still the one on which the run began. Only the
// reader uses it.
//
// The reader's position is a seq: a number from the outbox's sequence. It is valid only for one server,
// one table and one sequence.
//
// Suppose that the sequence is restarted, and grows past that position between two polls. The
// reader would then miss the new events with lower seqs. So every read also checks all three, see
// [table.query].
type table struct {
	*env
	identity  identity         // identity is the one with which the run began.
	barrier   *durable.Barrier // barrier waits until a synchronous standby has the events that were read.
	inspected time.Time        // inspected is the time of the last inspection, see [table.watch].
	interner  interner         // interner shares recurring strings among the events.
}

// identity holds the columns of queries/identity.sql, and the server that returned them.
type identity struct {
	// oid changes when the table is replaced. sequenceFile is the sequence's relfilenode, which changes when
	// the sequence is replaced, restarted or altered.
	oid, sequenceFile int64
	server            durable.Server
}

// inspection holds the columns of queries/inspect.sql.
type inspection struct {
	otherSequence string // otherSequence names the table's sequence. It is empty if that is outbox_seq_seq.
	isCached      bool   // isCached is set if each writer draws its own range of the sequence.
	beyond        bool   // beyond is set if a ready event has a higher seq than the sequence.
}

// openTable returns the outbox, or an error with the repair that it needs.
func openTable(ctx context.Context, env *env) (*table, error) {
	t := &table{env: env, barrier: durable.NewBarrier(env.db.pool.Pool, env.cfg.StatementTimeout), inspected: time.Now(), interner: interner{}}
	found, id, err := t.inspect(ctx)
	if err != nil {
		return nil, err
	}
	own := pgx.Identifier{t.cfg.Schema, "outbox_seq_seq"}.Sanitize()
	if found.isCached { // A running relay logs this too, because ALTER SEQUENCE starts a new run.
		t.log.ErrorContext(ctx, "a sequence has a CACHE above 1: its rows lose their order",
			slog.String("table", "outbox"), slog.String("todo", sequences.Uncache(own)))
	}
	if found.otherSequence != "" {
		return nil, fmt.Errorf("the outbox table was replaced and uses the sequence %[1]s, but relays read %[2]s: "+
			"run ALTER SEQUENCE %[2]s RENAME TO outbox_seq_before_%[3]d; ALTER SEQUENCE %[1]s RENAME TO outbox_seq_seq", found.otherSequence, own, id.oid)
	}
	t.env, t.identity = env.on(id.server), id // From now on, t.db.read fails if another server answers.
	return t, t.checkSequence(ctx)
}

// checkSequence detects a database that was restored or replicated without its
// sequences. The reader would miss events beyond the sequence, and new events
// would overtake them.
func (t *table) checkSequence(ctx context.Context) error {
	reading, cancel := context.WithTimeout(ctx, t.cfg.StatementTimeout)
	defer cancel()

	// drawn is the sequence's last value, and highest is the highest seq of a pending event.
	var drawn, highest int64
	err := t.db.pool.QueryRow(reading, t.sql("sequence")).Scan(&drawn, &highest)
	switch {
	case err != nil && reading.Err() != nil && ctx.Err() == nil: // Dead rows can make the query too slow.
		t.log.WarnContext(ctx, "the check of the outbox table's PostgreSQL sequence timed out: relay is continuing without it; if the database was restored or moved, run semel doctor")
		return nil
	case err != nil:
		return fmt.Errorf("check the sequence of the outbox: %w", err)
	case highest <= drawn:
		return nil
	}
	in := cmp.Or(t.cfg.Schema, schema.Default)
	return fmt.Errorf("the sequence of the outbox is at %d, but a pending event has seq %d: stop all writers, and run SELECT setval('%s', (SELECT max(seq) FROM %s))",
		drawn, highest, pgx.Identifier{in, "outbox_seq_seq"}.Sanitize(), pgx.Identifier{in, "outbox"}.Sanitize())
}

// watch inspects the table from time to time, and returns errTableChanged if the reader
// could miss events. Reads check the identity too, but they cannot see a sequence that
// is behind its events.
func (t *table) watch(ctx context.Context) error {
	if time.Since(t.inspected) < inspectEvery {
		return nil
	}
	found, id, err := t.inspect(ctx)
	if err != nil {
		return err
	}
	if err := t.compare(id); err != nil {
		return err
	}
	if found.otherSequence != "" || found.beyond {
		return fmt.Errorf("%w: its sequence was replaced or is behind its events", errTableChanged)
	}
	t.inspected = time.Now()
	return nil
}

func (t *table) inspect(ctx context.Context) (found inspection, id identity, err error) {
	b := &pgx.Batch{}
	b.Queue(t.sql("inspect"), t.cfg.Schema).QueryRow(func(row pgx.Row) error { return row.Scan(&found.otherSequence, &found.beyond, &found.isCached) })
	id, err = t.sendAndIdentify(ctx, b)
	if err != nil {
		return found, id, fmt.Errorf("inspect the outbox table: %w", err)
	}
	return found, id, nil
}

// query runs statements that read the outbox, and returns the server that answered. It
// returns an error if their results may be from another server, table or sequence.
func (t *table) query(ctx context.Context, b *pgx.Batch) (durable.Server, error) {
	id, err := t.sendAndIdentify(ctx, b)
	if err != nil {
		return id.server, fmt.Errorf("read the outbox: %w", err)
	}
	return id.server, t.compare(id)
}

// awaitStandby returns nil once no failover can remove the events of a page. After an error
// they must be read again.
func (t *table) awaitStandby(ctx context.Context, found page) error {
	return t.barrier.Wait(ctx, found.server)
}

// sendAndIdentify runs a batch that reads the outbox, and returns the identity after it.
// Both share one round trip and one transaction, whose lock keeps the table in place.
func (t *table) sendAndIdentify(ctx context.Context, b *pgx.Batch) (id identity, err error) {
	b.Queue(t.sql("identity"), t.cfg.Schema).QueryRow(func(row pgx.Row) error { return row.Scan(&id.oid, &id.sequenceFile) })
	id.server, err = t.db.read(ctx, b)
	return id, err
}

// compare returns errTableChanged if id has another table or sequence than the start of the run.
// It need not compare the server, because [database.read] has done that.
func (t *table) compare(id identity) error {
	switch {
	case id.oid != t.identity.oid:
		return fmt.Errorf("%w: the table was replaced, and events left in the old table are not published", errTableChanged)
	case id.sequenceFile != t.identity.sequenceFile:
		return fmt.Errorf("%w: its sequence was replaced, restarted or altered", errTableChanged)
	}
	return nil
}
