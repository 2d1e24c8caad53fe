package dlqjobs

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Besides its letters, a job may cover stored messages: those that a [Remove] has selected, and with
// [Config.Drain] those that wait behind the selected ones. This file lists them, and drain.go acts on them.
//
// The list is fixed when the job starts. A bound on seq or on the time could not replace it, because a
// transaction may draw both long before it commits its message. The table dead_letter_job_items holds the
// list under the negated id of the job, with each message's seq in the column letter_id.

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

	// Messages has the selected messages, oldest first.
	Messages []Selected
}

// Selected is a message of a [Removal]. Timer is its id as text if it is a timer, and otherwise empty.
type Selected struct {
	ID    [16]byte
	Timer string
}

// SelectRetrying returns the stored messages of a group of package retrying. The consumer's name may be
// empty: it only shortens the search, which reads all stored messages. It writes nothing.
func (s Store) SelectRetrying(ctx context.Context, db inboxstore.DB, consumer, group string) (Removal, error) {
	r := Removal{Selection: Selection{Filter: normalized(dlq.Filter{Consumer: consumer}), Retrying: group}}
	err := r.check()
	if err == nil {
		options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
		err = pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) (err error) {
			if r.At, err = clock(ctx, tx); err != nil {
				return err
			}
			selected, err := s.findRetrying(ctx, tx, &r, math.MaxInt64)
			if err != nil {
				return err
			}
			behind, err := s.behind(ctx, tx, selected, r.At)
			r.Count, r.Behind = int64(len(selected.seqs)), int64(len(behind))
			return err
		})
	}
	if err != nil {
		return Removal{}, fmt.Errorf("select the stored messages of group %.64q: %w", group, err)
	}
	return r, nil
}

// places holds the positions of some stored messages of one consumer, in parallel slices.
type places struct {
	consumer int32
	seqs     []int64
	keys     []pgtype.Int8
}

// findRetrying returns the oldest messages of r's selection, and completes the description in r.
func (s Store) findRetrying(ctx context.Context, tx pgx.Tx, r *Removal, limit int64) (found places, err error) {
	var (
		seq     int64
		key     pgtype.Int8
		message Selected
	)
	consumer := pgtype.Int4{Int32: dedup.ConsumerID(r.Filter.Consumer), Valid: r.Filter.Consumer != ""}
	err = pgscan.Each(ctx, tx, []any{&seq, &key, &found.consumer, &r.Filter.Consumer, &r.Type, &r.Pattern, &message.ID, &message.Timer}, func() {
		found.seqs, found.keys = append(found.seqs, seq), append(found.keys, key)
		r.Messages = append(r.Messages, message)
	}, s.sql("retrying"), consumer, r.Retrying, r.At, limit, producers.Timer)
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
		selected, err = s.findRetrying(ctx, tx, &Removal{Selection: sel}, sel.Count)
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
