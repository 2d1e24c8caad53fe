package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/idimport"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const (
	operator = "ann"

	// retentionDays is the default of Config.Retention.
	retentionDays = 14

	// editedBody is the payload that an edit sets.
	editedBody = "edited"
)

// operate makes one decision, beside the running service.
func (w *world) operate(ctx context.Context, s step) error {
	switch s.Do {
	case importIDs:
		return w.importIDs(ctx, s.Messages)
	case remove:
		return w.remove(ctx, s)
	case replayJob:
		return w.runJob(ctx, dlqjobs.Replay)
	case discardJob:
		return w.runJob(ctx, dlqjobs.Discard)
	}
	state := dlq.Open
	if s.Do == reopen {
		state = dlq.Discarded
	}
	letters, err := w.letters(ctx, state)
	if err != nil {
		return err
	}
	for _, letter := range picked(s, letters) {
		if err := w.decide(ctx, s.Do, letter); err != nil {
			return &broken{verdict{decisionRefused, fmt.Sprintf("%s %s, reason %s: %v", s.Do, nameOf(letter.Message), letter.Reason, err)}}
		}
	}
	return nil
}

// decide applies a decision to one letter. Only this operator decides, so it has no reason to fail.
func (w *world) decide(ctx context.Context, do feature, letter *dlq.Letter) error {
	store, name := inboxstore.New(w.Schema), nameOf(letter.Message)
	switch do {
	case discard:
		w.seen.discard(name)
		return store.Discard(ctx, w.pool, letter.ID, operator)
	case reopen:
		if err := w.allowRemovedTimer(ctx, letter); err != nil {
			return err
		}
		err := store.Reopen(ctx, w.pool, letter.ID, operator)
		if errors.Is(err, inbox.ErrNoDeadLetter) || errors.Is(err, inbox.ErrRedacted) {
			return nil // a copy was handled after a purge, or the purge has redacted the letter
		}
		w.seen.reopen(name)
		return err
	case edit:
		w.seen.edit(name)
		return w.repairs().Edit(ctx, w.pool, letter.ID, []byte(editedBody), operator)
	case replayHere:
		w.seen.replayHere(name)
		c := w.consumers[0]
		if _, err := c.Replay(c.ctx, letter.ID); err != nil { // the process may be cut off or dead
			w.seen.warn(err.Error())
		}
		return nil
	default:
		return store.Replay(ctx, w.pool, letter.ID, operator)
	}
}

// runJob replays or discards all open letters.
func (w *world) runJob(ctx context.Context, action dlqjobs.Action) error {
	store := w.repairs()
	selection, err := store.Select(ctx, w.pool, dlq.Filter{Consumer: w.consumerName()})
	if err != nil || selection.Count == 0 {
		return err
	}
	job, err := store.Start(ctx, w.pool, selection, dlqjobs.Config{Action: action, By: operator, Rate: -1, MaxFailures: -1})
	if errors.Is(err, dlqjobs.ErrEmpty) {
		return nil // a copy has changed the time of the only letter
	}
	if err == nil {
		_, err = store.Drive(ctx, w.pool, job.ID, nil)
	}
	if err != nil {
		return &broken{verdict{decisionRefused, fmt.Sprintf("%s by a job: %v", action, err)}}
	}
	if action == dlqjobs.Replay {
		return nil
	}
	discarded, _, err := store.Letters(ctx, w.pool, job.ID)
	if err != nil {
		return err
	}
	letters, err := w.letters(ctx, dlq.Discarded)
	for _, letter := range letters {
		if slices.Contains(discarded, letter.ID) {
			w.seen.discard(nameOf(letter.Message))
		}
	}
	return err
}

// remove takes waiting messages out of the inbox.
func (w *world) remove(ctx context.Context, s step) error {
	store := inboxstore.New(w.Schema)
	records, err := store.List(ctx, w.pool, inboxstore.Filter{Consumer: w.consumerName()})
	if err != nil {
		return err
	}
	removed, err := store.Remove(ctx, w.pool, picked(s, records), operator)
	if err != nil {
		return &broken{verdict{decisionRefused, "remove: " + err.Error()}}
	}
	for _, id := range removed {
		letter, err := dlqstore.New(w.Schema).Load(ctx, w.pool, id)
		if err != nil {
			return err
		}
		w.seen.discard(nameOf(letter.Message))
	}
	return nil
}

// importIDs imports messages that the service handled before it used Semel. The producer
// then sends them again. Each import repeats the ids of the earlier ones.
func (w *world) importIDs(ctx context.Context, messages []sent) error {
	conn, err := pgx.Connect(ctx, w.URL)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	for _, m := range messages {
		_, err := conn.Exec(ctx, `WITH effect AS (INSERT INTO took VALUES ($1, $2, $3)) INSERT INTO handled_before VALUES ($4)`,
			m.Name, importedMoment, w.seen.today(), m.ID)
		if err != nil {
			return err
		}
	}
	_, err = idimport.Run(ctx, conn, idimport.Config{
		Schema: w.Schema, Consumer: w.consumerName(), Table: "handled_before", Column: "id", Batch: 2, Write: true,
		Progress: func(int64, int64) {},
	})
	w.send(ctx, messages)
	return err
}

// purge does what a nightly job does. The vacuum lets new rows take the places of old ones.
func (w *world) purge(ctx context.Context) error {
	claims, cfg := dedup.NewStore(w.Schema), dedup.PurgeConfig{Consumer: w.consumerName()}
	_, records := claims.Purge(ctx, w.pool, retentionDays*day, cfg)
	_, calls := claims.PurgeCalls(ctx, w.pool, retentionDays*day, cfg)
	_, letters := dlqstore.New(w.Schema).Purge(ctx, w.pool, dlqstore.PurgeConfig{Consumer: w.consumerName(), MaxAge: 10 * day, RedactAfter: 5 * day})
	_, vacuum := w.pool.Exec(ctx, `VACUUM inbox_messages`)
	return errors.Join(records, calls, letters, vacuum)
}

// replayUntilNoneIsOpen needs several rounds, because a message behind a letter can die after its replay.
func (w *world) replayUntilNoneIsOpen(ctx context.Context) error {
	for range 10 {
		open, err := w.letters(ctx, dlq.Open)
		if err != nil || len(open) == 0 {
			return err
		}
		if err := w.operate(ctx, step{Do: replay, All: true}); err != nil {
			return err
		}
		if err := w.settleAndCheck(ctx); err != nil {
			return err
		}
	}
	open, err := w.letters(ctx, dlq.Open)
	if err != nil || len(open) == 0 {
		return err
	}
	return &broken{verdict{noEnd, fmt.Sprintf("%s is healthy, but its replays die: %q", nameOf(open[0].Message), open[0].Errors)}}
}

// letters returns the letters in a state, oldest first. An empty state matches all.
func (w *world) letters(ctx context.Context, state dlq.State) ([]*dlq.Letter, error) {
	store := dlqstore.New(w.Schema)
	list, err := store.List(ctx, w.pool, dlq.Filter{State: state, OldestFirst: true, Limit: 10_000})
	if err != nil {
		return nil, err
	}
	letters := make([]*dlq.Letter, len(list))
	for i := range list {
		letters[i], err = store.Load(ctx, w.pool, list[i].ID)
		if err != nil {
			return nil, err
		}
	}
	return letters, nil
}

func (w *world) repairs() dlqjobs.Store {
	store := dlqjobs.New(w.Schema)
	if w.History.Settings.has(codec) {
		return store.WithCodec(reversingCodec{})
	}
	return store
}
