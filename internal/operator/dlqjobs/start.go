package dlqjobs

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	// itemsAtOnce is the number of ids that one statement stores.
	itemsAtOnce = 20_000

	uniqueViolation = "23505"
)

// Start stores a job with the ids of the selected letters that are still open.
// It changes no letter: call [Store.Drive]. The job never has more than
// [Selection.Count] letters, and none that failed after [Selection.At].
// A removal covers those of [Selection.Seqs] that still have their cause.
//
// The error wraps [ErrInvalid], [ErrEmpty] or [ErrStarted], or comes from the
// database. With [ErrStarted], Start also returns the other job.
func (s Store) Start(ctx context.Context, db inboxstore.DB, sel Selection, cfg Config) (Job, error) {
	cfg, sel.Filter = cfg.withDefaults(), normalized(sel.Filter)
	var st status
	err := errors.Join(cfg.validate(&sel), sel.check())
	if err == nil {
		err = inTx(ctx, db, func(tx pgx.Tx) (err error) {
			st, err = s.start(ctx, tx, sel, cfg)
			if err != nil || cfg.Note == "" {
				return err
			}
			return s.record(ctx, tx, &st.Job, audit.Decision{Action: audit.Note, By: cfg.By, Detail: cfg.Note})
		})
	}
	switch {
	case errors.Is(err, ErrStarted):
		return st.Job, fmt.Errorf("start a job: %w", err)
	case err != nil:
		return Job{}, fmt.Errorf("start a job: %w", err)
	}
	return st.Job, nil
}

// start creates a job and stores its list. Unique indexes on two hashes refuse it if the same decision on the
// same selection was started before, or if a job with the same filter is running. It then returns that other
// job with [ErrStarted].
func (s Store) start(ctx context.Context, tx pgx.Tx, sel Selection, cfg Config) (status, error) {
	filter, err := json.Marshal(scope{Filter: sel.Filter, Retrying: sel.Retrying, Search: sel.Search})
	if err != nil {
		return status{}, err
	}
	action := cfg.Action
	if action == Remove {
		action = Discard
	}
	filterHash, selectionHash := sha256.Sum256(filter), sha256.Sum256(fmt.Appendf(nil, "%s %q %s", cfg.Action, cfg.Owner, sel.Token()))
	for { // repeats only if the other job ends between the two statements
		ids, err := pgscan.All(ctx, tx, pgx.RowTo[int64], s.sql("create"), filterHash[:], selectionHash[:], string(filter), string(action),
			cfg.By, cfg.Owner, strconv.FormatFloat(cfg.Rate, 'f', -1, 64), cfg.MaxFailures, cfg.Try, stored.Interval(cfg.TryWait))
		if err != nil {
			return status{}, err
		}
		if len(ids) > 0 {
			return s.fill(ctx, tx, ids[0], sel, cfg)
		}
		if ids, err = pgscan.All(ctx, tx, pgx.RowTo[int64], s.sql("rival"), filterHash[:], selectionHash[:]); err != nil {
			return status{}, err
		}
		if len(ids) > 0 {
			st, err := s.status(ctx, tx, ids[0])
			if err == nil {
				err = fmt.Errorf("%w: job %d is %s", ErrStarted, st.ID, st.State)
			}
			return st, err
		}
	}
}

// fill stores the lists of a new job. It also deletes a few jobs that ended long ago.
func (s Store) fill(ctx context.Context, tx pgx.Tx, job int64, sel Selection, cfg Config) (_ status, err error) {
	var total int64
	if cfg.Action != Remove {
		if total, err = s.addLetters(ctx, tx, job, sel); err != nil {
			return status{}, err
		}
	}
	sc := scope{Filter: sel.Filter, Retrying: sel.Retrying, Search: sel.Search}
	if cfg.CoversMessages() {
		if sc.Cover, err = s.cover(ctx, tx, job, sel, cfg, total); err != nil {
			return status{}, err
		}
	}
	if total == 0 && sc.Selected == 0 {
		return status{}, ErrEmpty
	}
	filter, err := json.Marshal(sc)
	if err != nil {
		return status{}, err
	}
	b := &pgx.Batch{}
	b.Queue(s.sql("set_total"), job, total, string(filter))
	b.Queue(s.sql("forget"))
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return status{}, err
	}
	return s.status(ctx, tx, job)
}

// addLetters stores the oldest letters of the selection, without those that have failed after the selection
// was made. It returns their number.
func (s Store) addLetters(ctx context.Context, tx pgx.Tx, job int64, sel Selection) (total int64, err error) {
	f := sel.Filter
	f.OldestFirst, f.Before = true, sel.LastID+1
	for total < sel.Count {
		// It reads more ids than it needs, because add_items.sql leaves out the letters that have failed since.
		// The cap keeps the limit within an int of 32 bits.
		f.Limit = int(min(sel.Count-total, 1<<30)) + itemsAtOnce
		ids, err := s.letters.IDs(ctx, tx, f)
		if err != nil {
			return 0, err
		}
		for some := range slices.Chunk(ids, itemsAtOnce) {
			tag, err := tx.Exec(ctx, s.sql("add_items"), job, some, sel.At, sel.Count-total)
			if err != nil {
				return 0, err
			}
			total += tag.RowsAffected()
		}
		if len(ids) < f.Limit {
			break
		}
		f.After = ids[len(ids)-1]
	}
	return total, nil
}

// Stop stops a running job. It waits for the letters that [Store.Drive] is starting;
// no letter starts afterwards. By names the operator. The error wraps [ErrNoJob],
// [ErrInvalid] or [ErrState]. With [ErrState], Stop also returns the job.
func (s Store) Stop(ctx context.Context, db inboxstore.DB, id int64, by string) (Job, error) {
	return s.change(ctx, db, "stop", id, audit.Decision{Action: audit.StopJob, By: by}, Running, func(tx pgx.Tx, st *status) error {
		_, err := tx.Exec(ctx, s.sql("advance"), id, string(Stopped), string(ByOperator), by, st.Trying)
		return err
	})
}

// Resume lets a stopped job run again; then call [Store.Drive]. By names the
// operator, who is recorded for the remaining letters. The failures so far no
// longer count.
//
// A job may begin with a try: a few replays that it makes first, as a test (see [Config.Try]). If the
// try has failed, the resumed job continues with the remaining letters. If the try has no result yet, the
// job waits for that result again.
//
// The errors are those of [Store.Stop], and [ErrStarted].
func (s Store) Resume(ctx context.Context, db inboxstore.DB, id int64, by string) (Job, error) {
	return s.change(ctx, db, "resume", id, audit.Decision{Action: audit.ContinueJob, By: by}, Stopped, func(tx pgx.Tx, st *status) error {
		// The try is over if failed replays have stopped the job, which both TryFailed and DieAgain mean.
		keepsTrying := st.Trying && st.Cause != TryFailed && st.Cause != DieAgain
		_, err := tx.Exec(ctx, s.sql("resume"), id, st.Failed(), keepsTrying)
		if sqlstate.Is(err, uniqueViolation) {
			return fmt.Errorf("%w: it has the same filter and is running", ErrStarted)
		}
		return err
	})
}

// TakeOver records that an operator continues a running job, usually because its process has died. The
// remaining letters are recorded for that operator. The errors are those of [Store.Stop].
func (s Store) TakeOver(ctx context.Context, db inboxstore.DB, id int64, by string) (Job, error) {
	d := audit.Decision{Action: audit.ContinueJob, By: by}
	return s.change(ctx, db, "take over", id, d, Running, func(pgx.Tx, *status) error { return nil })
}

// record adds a decision on a job to the audit. It names the job's consumer, unless the filter allows several.
func (s Store) record(ctx context.Context, tx pgx.Tx, job *Job, d audit.Decision) error {
	d.JobID, d.ConsumerID = job.ID, job.ConsumerID
	if d.ConsumerID == 0 && (job.Filter.Consumer != "" || job.Filter.Group != "") {
		if err := pgscan.Into(ctx, tx, []any{&d.ConsumerID}, s.sql("first_consumer"), job.ID); err != nil {
			return err
		}
	}
	return s.audit.Record(ctx, tx, d)
}

// operator returns the name under which a running job changes its next letters: that of the operator who
// has last continued it, or else started it. The caller holds the job's lock.
func (s Store) operator(ctx context.Context, tx pgx.Tx, job *Job) (string, error) {
	last, err := s.audit.List(ctx, tx, audit.Filter{JobID: job.ID, Limit: 1})
	if len(last) > 0 && last[0].Action == audit.ContinueJob {
		return last[0].By, err
	}
	return job.By, err
}

// change calls f and records d if the job is in the state from. It returns the job as it is afterwards.
func (s Store) change(ctx context.Context, db inboxstore.DB, operation string, id int64, d audit.Decision, from State, f func(pgx.Tx, *status) error) (Job, error) {
	if err := dlqstore.CheckOwner(d.By); err != nil {
		return Job{}, fmt.Errorf("%s job %d: %w: %w", operation, id, ErrInvalid, err)
	}
	var st status
	err := inTx(ctx, db, func(tx pgx.Tx) (err error) {
		// settled locks the job, adds the results of its ended replays to its counters, and reads it.
		if st, err = s.settled(ctx, tx, id); err != nil {
			return err
		}
		if st.State != from {
			return fmt.Errorf("%w: it is %s", ErrState, st.State)
		}
		if err := f(tx, &st); err != nil {
			return err
		}
		if err := s.record(ctx, tx, &st.Job, d); err != nil {
			return err
		}
		st, err = s.status(ctx, tx, id)
		return err
	})
	if err != nil {
		err = fmt.Errorf("%s job %d: %w", operation, id, err)
	}
	return st.Job, err
}
