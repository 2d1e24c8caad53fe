package inbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/pause"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Replay handles one of this consumer's dead letters again, with a fresh set of attempts. If the
// handler succeeds, the dead letter is resolved in the handler's transaction. If it fails again,
// the dead letter is updated and remains open. Use Replay in a program that has the handler and
// needs the outcome. For other tools, use package inbox/repair.
//
// The message passes through the inbox, so a replay survives a crash and a dead letter that blocks
// its key keeps its position. The outcome is Stored if its [Config.QuickAttempts] fail, its key has
// earlier messages, or this process has no handler for its type. It is also Stored while the
// consumer is paused. [Inbox.Work] or [Inbox.Run] then continues. The other outcomes are Processed,
// Superseded, Skipped, Duplicate and Dead.
//
// Concurrent replays of one dead letter have one effect; the second outcome is Duplicate.
// Replaying a mismatch runs the second payload as a message of its own.
//
// After [ErrNoDeadLetter], [ErrRedacted] or [handler.ErrCodec], nothing has changed. The
// errors of [Inbox.Process] can occur too; Work or Run then continues a replay that has
// begun.
func (in *Inbox) Replay(ctx context.Context, deadLetterID int64) (handler.Outcome, error) {
	if err := in.startup.PassForMessage(ctx); err != nil {
		return 0, err
	}
	in.intake.pause.Refresh(ctx) // as in Process
	m, err := in.beginReplay(ctx, deadLetterID)
	if err != nil {
		refused := errors.Is(err, ErrNoDeadLetter) || errors.Is(err, ErrRedacted) || errors.Is(err, handler.ErrCodec)
		if !refused && ctx.Err() == nil {
			err = result.Outage(err, nil)
		}
		return 0, fmt.Errorf("replay dead letter %d for consumer %q: %w", deadLetterID, in.consumer, err)
	}
	outcome, err := in.process(ctx, m)
	if err != nil {
		m.lease.Release(ctx)
	}
	if errors.Is(err, pause.ErrPaused) {
		return handler.Stored, nil
	}
	return outcome, in.wrap("handle", m.Message, err)
}

// beginReplay puts the message of a dead letter into the inbox, leased by this process.
func (in *Inbox) beginReplay(ctx context.Context, id int64) (*inflight, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*in.cfg.StatementTimeout)
	defer cancel()
	letter, err := in.queue.LoadLetter(ctx, id)
	switch {
	case errors.Is(err, dlq.ErrNotFound):
		return nil, fmt.Errorf("%w: there is none with this id", ErrNoDeadLetter)
	case err != nil:
		return nil, err
	case letter.ConsumerID != dedup.ConsumerID(in.consumer):
		return nil, fmt.Errorf("%w: it belongs to consumer %q", ErrNoDeadLetter, letter.Consumer)
	}
	row := &stored.Row{Owner: stored.NewOwner(), ID: deadletters.ReplayID(letter), Key: stored.KeyHash(letter.Message.Key), LetterID: letter.ID}

	// A row's first lease is usually short. This one has the full duration, because no poller renews it.
	row.Terms = stored.Terms{First: in.cfg.Lease, Full: in.cfg.Lease}
	if err := in.storeReplay(ctx, letter, row); err != nil {
		return nil, err
	}

	// An operator may have edited the payload since the first read (package dlqjobs). No edit can follow now,
	// because the letter is no longer open.
	letter, err = in.queue.LoadLetter(ctx, id)
	if err != nil {
		in.queue.LeaseOf(row).Release(ctx)

		// err is not wrapped. It could be one of the errors after which Replay promises that nothing has changed,
		// but the replay has begun.
		return nil, fmt.Errorf("read the queued message: %s", err.Error())
	}
	return in.storedInflight(row, letter.Message, letter, policy.Process), nil
}

// storeReplay writes the row of a replay, leased by this process.
func (in *Inbox) storeReplay(ctx context.Context, letter *dlq.Letter, row *stored.Row) (err error) {
	conn, err := in.watched.Acquire(ctx)
	if err != nil {
		return err
	}
	defer func() { conn.ReleaseAfter(ctx, err) }()

	// The empty argument is the operator's name, which Replay does not know.
	return in.tables.operator.Enqueue(ctx, conn, letter, "", row, in.cfg.Lease)
}
