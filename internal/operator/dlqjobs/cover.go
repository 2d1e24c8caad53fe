package dlqjobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Besides its letters, a job may cover stored messages: those that a [Remove] has selected, and with
// [Config.Drain] those that wait behind the selected ones. This file lists them, and [driver.stepStored]
// acts on them.
//
// The list is fixed when the job starts. A bound on seq or on the time could not replace it, because a
// transaction may draw both long before it commits its message. The table dead_letter_job_messages holds
// the list.

// Cover describes the stored messages that a job covers. It is zero for a job that has only letters.
type Cover struct {
	ConsumerID int32 `json:",omitempty"`

	// Selected counts the letters or messages that had the cause at the start. Behind counts the messages that
	// waited behind them, if the job drains those.
	Selected int64 `json:",omitempty"`
	Behind   int64 `json:",omitempty"`
}

// Removal is the preview of a [Remove]: the stored messages that wait for a retry with one cause.
type Removal struct {
	Selection

	// Type and Pattern describe the cause, as in a group of package retrying.
	Type, Pattern string

	// Behind counts the messages that wait behind the selected ones, to keep the order of their keys.
	Behind int64

	// Beyond counts the matching messages that the limit has left out.
	Beyond int64

	// Messages has the selected messages, oldest first.
	Messages []Selected
}

// Selected is a message of a [Removal]. Timer is its id as text if it is a timer, and otherwise empty.
type Selected struct {
	ID    [16]byte
	Timer string
}

// RetryFilter selects stored messages that wait for a retry.
type RetryFilter struct {
	// Group is the id of a group of package retrying, and Search the text of its [retrying.Filter].
	Group, Search string

	// Consumer may be empty: it only shortens the search, which reads all stored messages.
	Consumer string

	// Limit selects only the oldest messages, if it is positive.
	Limit int
}

// SelectRetrying returns the stored messages that match f. It writes nothing.
func (s Store) SelectRetrying(ctx context.Context, db inboxstore.DB, f RetryFilter) (Removal, error) {
	r := Removal{Selection: Selection{Filter: normalized(dlq.Filter{Consumer: f.Consumer}), Retrying: f.Group, Search: f.Search}}
	err := r.check()
	if err == nil {
		options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
		err = pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error { return s.previewRemoval(ctx, tx, &r, f.Limit) })
	}
	if err != nil {
		return Removal{}, fmt.Errorf("select the stored messages of group %.64q: %w", f.Group, err)
	}
	return r, nil
}

func (s Store) previewRemoval(ctx context.Context, tx pgx.Tx, r *Removal, limit int) (err error) {
	if r.At, err = clock(ctx, tx); err != nil {
		return err
	}
	selected, err := s.findRetrying(ctx, tx, r, func(int64) bool { return limit <= 0 || len(r.Messages) < limit })
	if err != nil {
		return err
	}
	behind, err := s.behind(ctx, tx, selected, r.At)
	r.Seqs, r.Count, r.Behind = selected.seqs, int64(len(selected.seqs)), int64(len(behind))
	return err
}

// places holds the positions of some stored messages of one consumer, in parallel slices.
type places struct {
	consumer int32
	seqs     []int64
	keys     []pgtype.Int8
}

// findRetrying offers the messages that have the cause of r to wanted, oldest first, and returns those that it
// accepts. It completes the description in r.
func (s Store) findRetrying(ctx context.Context, tx pgx.Tx, r *Removal, wanted func(seq int64) bool) (found places, err error) {
	var (
		seq     int64
		key     pgtype.Int8
		message Selected
	)
	consumer := pgtype.Int4{Int32: dedup.ConsumerID(r.Filter.Consumer), Valid: r.Filter.Consumer != ""}
	err = pgscan.Each(ctx, tx, []any{&seq, &key, &found.consumer, &r.Filter.Consumer, &r.Type, &r.Pattern, &message.ID, &message.Timer}, func() {
		if !wanted(seq) {
			r.Beyond++
			return
		}
		found.seqs, found.keys = append(found.seqs, seq), append(found.keys, key)
		r.Messages = append(r.Messages, message)
	}, s.sql("retrying"), consumer, retrying.SearchPattern(r.Search), r.Retrying, producers.Timer, r.At)
	return found, err
}

// findParked returns the places that the letters of a job keep in their keys.
func (s Store) findParked(ctx context.Context, tx pgx.Tx, job int64) (found places, err error) {
	var (
		seq int64
		key pgtype.Int8
	)
	err = pgscan.Each(ctx, tx, []any{&seq, &key, &found.consumer}, func() {
		found.seqs, found.keys = append(found.seqs, seq), append(found.keys, key)
	}, s.sql("parked"), job)
	return found, err
}

// behind returns the seqs of the messages that were stored by the given time, and wait behind selected.
func (s Store) behind(ctx context.Context, tx pgx.Tx, selected places, at time.Time) ([]int64, error) {
	return pgscan.All(ctx, tx, pgx.RowTo[int64], s.sql("behind"), selected.consumer, selected.seqs, selected.keys, at)
}

// cover stores the list of stored messages for a new job, which already has the given number of letters.
func (s Store) cover(ctx context.Context, tx pgx.Tx, job int64, sel Selection, cfg Config, letters int64) (Cover, error) {
	var (
		selected places
		list     []int64
		err      error
	)
	if cfg.Action == Remove {
		selected, err = s.findRetrying(ctx, tx, &Removal{Selection: sel}, func(seq int64) bool {
			_, wasPreviewed := slices.BinarySearch(sel.Seqs, seq)
			return wasPreviewed
		})
		list = selected.seqs
	} else {
		selected, err = s.findParked(ctx, tx, job)
	}
	if err != nil {
		return Cover{}, err
	}
	c := Cover{ConsumerID: selected.consumer, Selected: letters + int64(len(list))}
	if cfg.Drain {
		behind, err := s.behind(ctx, tx, selected, sel.At)
		if err != nil {
			return Cover{}, err
		}
		c.Behind, list = int64(len(behind)), append(list, behind...)
	}
	for some := range slices.Chunk(list, itemsAtOnce) {
		if _, err := tx.Exec(ctx, s.sql("cover"), job, some); err != nil {
			return Cover{}, err
		}
	}
	return c, nil
}
