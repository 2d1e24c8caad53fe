// Package journal finds messages that crash their process. The engine adds a crash mark
// before user code runs and removes it afterwards. So a mark that remains means a crash.
package journal

import (
	"context"
	"embed"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// endTimeout is how long [Journal.End] retries. If an outage is shorter, End still removes the mark before
// another process can receive the message. That process would mistake the mark for a crash.
const endTimeout = 2 * time.Second

// Journal holds the crash marks of one consumer. It is safe for concurrent use.
type Journal struct {
	pool     *primary.Pool
	sql      sqlfiles.Set
	consumer int32
	timeout  time.Duration

	mu  sync.Mutex // guards the fields below
	own map[dedup.ID]counts

	// ended lists the marks of this process that could not be removed. RemoveLeftoverMarks retries them.
	ended []dedup.ID
}

// counts tracks the marks that this process has added and removed for one message, so that [Journal.Crashes]
// does not mistake them for crashes. It is kept while such a mark exists or a read is in progress.
type counts struct{ added, removed, readers int }

// New returns the journal of a consumer. Timeout bounds each statement except Purge.
func New(pool *pgxpool.Pool, schemaName string, consumer int32, timeout time.Duration) *Journal {
	return &Journal{pool: primary.Watch(pool), sql: sqlfiles.Load(queries, schemaName), consumer: consumer, timeout: timeout, own: make(map[dedup.ID]counts)}
}

// Crashes counts the marks of a message, without those that this process had at any
// time during the read.
func (j *Journal) Crashes(ctx context.Context, id dedup.ID) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, j.timeout)
	defer cancel()
	var all int
	before := j.count(id, counts{readers: 1})
	err := j.pool.QueryRow(ctx, j.sql("count"), j.consumer, id).Scan(&all)
	after := j.count(id, counts{readers: -1})
	if err != nil {
		return 0, fmt.Errorf("read the message's crash-detection marker: %w", err)
	}
	// The read may have seen each own mark that was added before it ended, and not removed before it began.
	return max(all-(after.added-before.removed), 0), nil
}

// Begin commits a crash mark. After an error the caller must not call End.
func (j *Journal) Begin(ctx context.Context, id dedup.ID) error {
	j.count(id, counts{added: 1})
	err := j.exec(ctx, j.sql("begin"), id)
	if err != nil {
		j.removeLater(id) // the mark may be written; removing one too many only grants another attempt
	}
	return err
}

// End removes a crash mark. After an error [Journal.RemoveLeftoverMarks] removes it.
func (j *Journal) End(ctx context.Context, id dedup.ID) error {
	for began := time.Now(); ; time.Sleep(endTimeout / 20) {
		err := j.remove(ctx, id)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || time.Since(began) >= endTimeout {
			j.removeLater(id)
			return err
		}
	}
}

// RemoveLeftoverMarks removes the marks that an outage has left. After an error, the remaining ones wait for the next call.
func (j *Journal) RemoveLeftoverMarks(ctx context.Context) {
	j.mu.Lock()
	ids := j.ended
	j.ended = nil
	j.mu.Unlock()
	for i, id := range ids {
		if ctx.Err() != nil || j.remove(ctx, id) != nil {
			j.removeLater(ids[i:]...)
			return
		}
	}
}

// Forget removes all marks of a message, even if ctx has ended.
func (j *Journal) Forget(ctx context.Context, id dedup.ID) error {
	return j.exec(context.WithoutCancel(ctx), j.sql("forget"), id)
}

// Purge removes the marks of messages that have not run for age.
func (j *Journal) Purge(ctx context.Context, age time.Duration) error {
	if _, err := j.pool.Exec(ctx, j.sql("purge"), j.consumer, pgtype.Interval{Microseconds: age.Microseconds(), Valid: true}); err != nil {
		return fmt.Errorf("purge crash-detection markers: %w", err)
	}
	return nil
}

func (j *Journal) remove(ctx context.Context, id dedup.ID) error {
	err := j.exec(context.WithoutCancel(ctx), j.sql("end"), id)
	if err == nil {
		j.count(id, counts{removed: 1})
	}
	return err
}

func (j *Journal) removeLater(ids ...dedup.ID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ended = append(j.ended, ids...)
}

func (j *Journal) exec(ctx context.Context, sql string, id dedup.ID) error {
	ctx, cancel := context.WithTimeout(ctx, j.timeout)
	defer cancel()
	if _, err := j.pool.Exec(ctx, sql, j.consumer, id); err != nil {
		return fmt.Errorf("write the message's crash-detection marker: %w", err)
	}
	return nil
}

// count adds delta to the counts of a message and returns the sum.
func (j *Journal) count(id dedup.ID, delta counts) counts {
	j.mu.Lock()
	defer j.mu.Unlock()
	c := j.own[id]
	c = counts{c.added + delta.added, c.removed + delta.removed, c.readers + delta.readers}
	j.own[id] = c
	if c.added == c.removed && c.readers == 0 {
		delete(j.own, id)
	}
	return c
}
