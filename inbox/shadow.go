package inbox

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// runAnyway prepares a message that runs only because of [Config.Shadow], such as a duplicate. It
// changes the message's identity or checks, so that the next claim succeeds. Retries, the inbox and dead
// letters then work as for any new message.
//
// A copy of the message may arrive after shadow mode is turned off, and should then be recognised. So if
// possible, the message is recorded under the id that such a copy will claim. If that id is taken, or there
// is none, the message gets a random id.
func (m *inflight) runAnyway(ctx context.Context, action policy.Action) {
	if !m.overruled {
		m.overruled = true
		m.reportOverruled(ctx, action)
	}
	m.SentAt = time.Time{} // turns the check of the message's age off
	text := pgtype.Text{String: "shadow copy of " + result.Printable(m.Message.ID), Valid: true}
	switch {
	case errors.Is(action.Err, ErrTooOld): // its own id is free
	case errors.Is(action.Err, result.ErrAmbiguousID):
		m.IgnoresLinks = true // it runs under its own id, although a header links it to a possible copy
	case errors.Is(action.Err, result.ErrUnusableID) && m.Message.Origin.Position != "":
		// It has no usable id, so m.ID is already a substitute, or surrogate: the hash of its position in the
		// broker. That id was meant only for a dead letter. Now the message runs under it.
		m.Text, m.Surrogate, m.Rejection = positionText(&m.Message.Origin), false, nil
	case action.Outcome == handler.Mismatch:
		// Its id belongs to a message with other content, so it runs under a hash of id and content.
		own := attempt.MismatchID(m.ID, m.Fingerprint.Int64)
		m.Identity = attempt.Identity{ID: own, ReusedID: new(m.ID), Text: text, Fingerprint: m.Fingerprint, Known: true}
	default: // a duplicate, or a message with neither an id nor a position
		m.Identity = attempt.Identity{Text: text, Fingerprint: m.Fingerprint, Known: true}
		_, _ = rand.Read(m.ID[:]) // never fails
	}
}

// reportOverruled counts and logs a message that would not run without shadow mode.
func (m *inflight) reportOverruled(ctx context.Context, action policy.Action) {
	log, counter := m.log(), &m.in.counters.shadowRejected
	if action.Outcome == handler.Duplicate {
		counter = &m.in.counters.shadowDuplicates
	} else if action.Err != nil {
		log = log.With(slog.Any("error", action.Err))
	}
	counter.Add(1)
	log.InfoContext(ctx, "shadow mode: message runs although it would be skipped", slog.String("would_be", action.Outcome.String()))
}
