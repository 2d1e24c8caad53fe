package sampling

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// margin moves the start of a loss back, to cover the messages that other processes had in progress then.
const margin = time.Minute

// errStandby fails a check on a standby. A record that is missing there may still arrive.
var errStandby = errors.New("the server is a standby, which may just be lagging")

// DB is a pool or a connection.
type DB interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults
}

// Book holds the samples of one consumer. A sample is an acknowledged message that the process remembers,
// together with the server that has its record. If another server answers later, as after a failover, a
// missing record reveals lost commits. A Book is safe for concurrent use.
type Book struct {
	consumer int32
	sql      sqlfiles.Set

	mu   sync.Mutex // guards list
	list list
}

// NewBook returns an empty book. It does no I/O.
func NewBook(schemaName, consumer string) *Book {
	return &Book{consumer: dedup.ConsumerID(consumer), sql: sqlfiles.Load(queries, schemaName)}
}

// Add remembers a commit that has just ended. It sets w.Ended.
func (b *Book) Add(w Sample) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w.Ended = time.Now()
	b.list.add(w)
}

// IsEmpty reports whether the book has no sample, and so can reveal no loss.
func (b *Book) IsEmpty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.list.samples) == 0
}

// IsNew reports whether some sample is known only from another server. [Book.Check] is then due.
func (b *Book) IsNew(server durable.Server) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.list.samples
	// mixed means that the samples have several servers. Otherwise the first sample stands for all.
	return len(all) > 0 && (b.list.mixed || !all[0].Server.Is(server))
}

// Check looks for the samples of other servers. If one is lost, it returns the time since
// which messages must be sent again. It returns each loss once, and forgets nothing after an
// error. Calls must not overlap.
func (b *Book) Check(ctx context.Context, db DB) (since time.Time, lost bool, err error) {
	b.mu.Lock()
	samples := slices.Clone(b.list.samples)
	b.mu.Unlock()
	server, e, err := b.read(ctx, db, samples)
	if err != nil {
		return time.Time{}, false, fmt.Errorf("look for the records of acknowledged messages: %w", err)
	}
	samples = slices.DeleteFunc(samples, func(w Sample) bool { return w.Server.Is(server) })
	if len(samples) == 0 {
		return time.Time{}, false, nil
	}
	since, lost, err = b.span(ctx, db, samples, e)
	if err != nil {
		return time.Time{}, false, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	// The samples that have survived now belong to this server, and the lost ones are forgotten.
	b.list.moveTo(server, samples[len(samples)-1].Ended, e)
	return since, lost, nil
}

// read asks the database for its evidence on the samples. It uses one batch, so that all answers come from
// one server.
func (b *Book) read(ctx context.Context, db DB, samples []Sample) (server durable.Server, e evidence, err error) {
	ids := make([]pgtype.UUID, len(samples))
	for i, w := range samples {
		ids[i] = pgtype.UUID{Bytes: w.ID, Valid: true}
	}
	e.records = make(map[dedup.ID]time.Time, len(ids))
	batch := &pgx.Batch{}
	batch.Queue(b.sql("records"), b.consumer, ids).Query(func(rows pgx.Rows) error {
		var id pgtype.UUID
		var written pgtype.Timestamptz
		_, err := pgx.ForEachRow(rows, []any{&id, pgscan.Time(&written)}, func() error {
			e.records[id.Bytes] = written.Time
			return nil
		})
		return err
	})
	var isStandby bool
	var purgedBefore pgtype.Timestamptz
	batch.Queue(b.sql("state"), b.consumer).QueryRow(func(row pgx.Row) error {
		return row.Scan(server.Targets(&isStandby, pgscan.Time(&purgedBefore))...)
	})
	err = db.SendBatch(ctx, batch).Close()
	if err == nil && isStandby {
		err = errStandby
	}
	e.purgedBefore = purgedBefore.Time
	return server, e, err
}

// span reports whether messages are lost, and returns the time since which they must be sent again.
func (b *Book) span(ctx context.Context, db DB, samples []Sample, e evidence) (since time.Time, lost bool, err error) {
	v := judge(samples, e)
	if v.missing == nil {
		return time.Time{}, false, nil
	}

	// If no sample proves a surviving commit, the loss may have begun before this process did. Its start is
	// then dated by a few of the consumer's records, or else by the last migration.
	if v.proven.IsZero() {
		var record, migration pgtype.Timestamptz
		err := db.QueryRow(ctx, b.sql("survivors"), b.consumer, v.missing.Began).Scan(pgscan.Time(&record), pgscan.Time(&migration))
		switch {
		case err != nil:
			return time.Time{}, false, fmt.Errorf("find the start of a loss: %w", err)
		case record.Valid:
			v.proven = record.Time
		case !e.purgedBefore.IsZero(): // a purge has emptied the table, so a missing record proves nothing
			return time.Time{}, false, nil
		case migration.Valid:
			v.proven = migration.Time
		default:
			v.proven = v.sent
		}
	}
	return earlier(v.proven, v.sent).Add(-margin), true, nil
}
