package activity

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// This file writes the recorder's buffer to the database. The buffer has counts for each minute, and
// steps: the failed attempts and outcomes of single messages. A write also purges expired rows, and
// once a minute takes a sample, which is a count of the backlog.

const (
	// MaxWaiting is the number of rows at which a sample of the backlog stops counting.
	MaxWaiting = 100_000

	writeTimeout = 10 * time.Second

	// maxRefusals is the number of failed transactions after which a report drops its steps. Otherwise one
	// step that the database refuses would keep the counts from being written.
	maxRefusals = 3

	// purgedAtOnce limits the rows that one purge deletes from each table. The limit rises by two for each
	// step that was just written, so that the purge keeps up.
	purgedAtOnce = 1000
)

// occasion is the reason for a write.
type occasion int8

const (
	periodic  occasion = iota // the recorder's timer
	requested                 // [Recorder.Flush]
	last                      // the shutdown
)

// report is a batch with the state of its process. A failed write repeats it under the
// same number, because the first one may have committed.
type report struct {
	batch
	alarms    []alarm
	number    int64
	startedAt time.Time
	onDemand  bool // no consumer or relay has ever run (see [Recorder.Attend]), so an idle recorder writes nothing
	stopped   bool // a consumer or relay has run, and all its runs have ended
	refusals  int  // the failed transactions of this report: see maxRefusals
}

// writer is the state of the writes.
type writer struct {
	cfg Config
	sql sqlfiles.Set
	id  uuid.UUID

	connections *connections

	// lock has capacity 1. Its holder may use the fields below.
	lock chan struct{}

	// writes is the number of the latest report. unsent is that report, until it is known to be committed.
	writes int64
	unsent *report

	// sampled is the minute of the last sample.
	sampled time.Time

	// inBroker is the value of the column in_broker, as JSON: a consumer's backlog in its broker, or a
	// relay's [Config.Destination].
	inBroker pgtype.Text
}

// write sends the report of a failed write, then the buffer. It also purges and samples.
func (r *Recorder) write(ctx context.Context, why occasion) error {
	w := &r.writer
	waiting, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	select {
	case w.lock <- struct{}{}:
		defer func() { <-w.lock }()
	case <-waiting.Done():
		return fmt.Errorf("record activity: %w", waiting.Err())
	}
	minute := time.Now().Truncate(time.Minute)
	w.inBroker = pgtype.Text{String: w.cfg.Destination, Valid: w.cfg.Destination != ""}
	if why != last {
		if backlog := r.watchBroker(ctx); len(backlog) > 0 {
			text, err := json.Marshal(backlog)
			w.inBroker = pgtype.Text{String: string(text), Valid: err == nil}
		}
	}
	err := w.connections.use(ctx, w.cfg.Schema, func(ctx context.Context, conn *pgx.Conn) error {
		if err := w.send(ctx, conn); err != nil {
			return err
		}
		r.refreshPauses()
		w.writes++
		w.unsent = r.take()
		w.unsent.number = w.writes
		steps, isIdle := len(w.unsent.Steps), len(w.unsent.Counts) == 0
		if err := w.send(ctx, conn); err != nil || why == last {
			return err
		}
		samples := why == requested || !minute.Equal(w.sampled)
		if !samples && isIdle { // one purge a minute is enough for a recorder that adds no rows
			return nil
		}
		err := w.purge(ctx, conn, purgedAtOnce+2*steps)
		if samples {
			w.sampled = minute
			err = errors.Join(err, w.sample(ctx, conn, why == requested))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("record activity: %w", err)
	}
	return nil
}

// send writes the unsent report, if there is one.
func (w *writer) send(ctx context.Context, conn *pgx.Conn) error {
	r := w.unsent
	if r == nil {
		return nil
	}
	content, err := json.Marshal(&r.batch)
	if err != nil {
		return err
	}
	alarms, err := json.Marshal(r.alarms) // apart from the batch, whose steps may have megabytes
	if err != nil {
		return err
	}
	err = w.transact(ctx, conn, func(tx pgx.Tx) error {
		// The first statement records a sign of life with the report's number, and returns the database's time.
		var clock int64
		asked := time.Now()
		err := tx.QueryRow(ctx, w.sql("announce"), pgx.QueryExecModeExec, w.id.String(), w.cfg.Consumer, w.name(), version(),
			time.Since(r.startedAt).Microseconds(), r.onDemand, r.stopped, r.number, w.inBroker, w.cfg.Retention.Microseconds()).Scan(&clock)
		if errors.Is(err, pgx.ErrNoRows) { // an earlier try of this report has committed
			return nil
		} else if err != nil {
			return err
		}
		skew := skewOf(clock, asked, time.Now())
		args := []any{pgx.QueryExecModeExec, string(content), w.id.String(), skew, w.cfg.Retention.Microseconds()}
		if len(r.Counts) > 0 {
			_, err = tx.Exec(ctx, w.sql("record"), append(args, w.cfg.Consumer)...)
		}
		if len(r.Pauses) > 0 && err == nil {
			_, err = tx.Exec(ctx, w.sql("record_pauses"), args...)
		}
		if len(r.alarms) > 0 && err == nil {
			_, err = tx.Exec(ctx, w.sql("record_alarms"), pgx.QueryExecModeExec, string(alarms), w.cfg.ConsumerName, skew, w.cfg.Retention.Microseconds())
		}
		return err
	})
	if err == nil {
		w.unsent = nil
		return nil
	}
	r.refusals++
	if r.refusals == maxRefusals {
		r.dropSteps()
	}
	return err
}

// skewOf returns the microseconds by which the database's clock is ahead of this process's. The
// database read its clock between the times asked and answered.
//
// If the database's time lies in that span, skewOf returns 0, because a correction for a slow answer
// could date a step before its cause. Otherwise it returns the lowest possible skew. A corrected time
// is then never too late, so a failed attempt stays before its dead letter.
func skewOf(clock int64, asked, answered time.Time) int64 {
	if asked.UnixMicro() <= clock && clock <= answered.UnixMicro() {
		return 0
	}
	return clock - answered.UnixMicro()
}

// purge deletes up to limit expired rows from each table of a consumer's or a relay's activity.
func (w *writer) purge(ctx context.Context, conn *pgx.Conn, limit int) error {
	own := w.sql("purge_outbox")
	if w.cfg.Consumer.Valid { // a relay's recorder has NULL as its consumer
		own = w.sql("purge_consumers")
	}
	return w.transact(ctx, conn, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, own, pgx.QueryExecModeExec, limit)
		if err == nil {
			_, err = tx.Exec(ctx, w.sql("purge_processes"), pgx.QueryExecModeExec, limit)
		}
		return err
	})
}

// sample counts the backlog, and records it for the current minute. If a process has done so already, it
// does nothing. With again, a consumer's count replaces the earlier one.
func (w *writer) sample(ctx context.Context, conn *pgx.Conn, again bool) error {
	return w.transact(ctx, conn, func(tx pgx.Tx) (err error) {
		if w.cfg.Consumer.Valid {
			_, err = tx.Exec(ctx, w.sql("sample_consumer"), pgx.QueryExecModeExec, MaxWaiting, w.cfg.Retention.Microseconds(), again, w.cfg.Consumer)
		} else {
			_, err = tx.Exec(ctx, w.sql("sample_outbox"), pgx.QueryExecModeExec, MaxWaiting, w.cfg.Retention.Microseconds())
		}
		return err
	})
}

func (w *writer) transact(ctx context.Context, conn *pgx.Conn, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: w.sql("begin")}, f)
}

func (w *writer) name() string {
	if w.cfg.Name != "" {
		return storable(w.cfg.Name, maxNameBytes)
	}
	host, _ := os.Hostname()
	return storable(fmt.Sprintf("%s/%d", cmp.Or(host, "unknown"), os.Getpid()), maxNameBytes)
}

// version returns the program's revision, or else its module version. It may be empty.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return storable(s.Value, 12)
		}
	}
	if info.Main.Version == "(devel)" {
		return ""
	}
	return info.Main.Version
}
