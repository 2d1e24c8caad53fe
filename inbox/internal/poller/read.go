package poller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/errchain"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/stored"
)

// unreadableDelay postpones a row that only an operator can make readable.
const unreadableDelay = 10 * time.Minute

var errUnreadable = errors.New("the message cannot be read")

// read returns the message of a row, and its dead letter if it is a replay. If letter is nil, read loads it.
func (q *Queue) read(ctx context.Context, row *stored.Row, letter *dlq.Letter) (msg *handler.Message, _ *dlq.Letter, err error) {
	msg, payload := row.Content.Message(), row.Content.Payload()
	if row.LetterID == 0 && !payload.Encoded {
		return msg, nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, q.StatementTimeout)
	defer cancel()
	if row.LetterID == 0 {
		msg.Payload, err = payload.Decode(ctx, q.Codec)
		return msg, nil, err
	}
	if letter == nil {
		letter, err = q.LoadLetter(ctx, row.LetterID)
	}
	switch {
	case err != nil:
		return nil, nil, err
	case !letter.RedactedAt.IsZero():
		return nil, nil, fmt.Errorf("%w: the payload of dead letter %d was deleted", errUnreadable, row.LetterID)
	case letter.ConsumerID != dedup.ConsumerID(q.Consumer):
		return nil, nil, fmt.Errorf("%w: dead letter %d is another consumer's", errUnreadable, row.LetterID)
	}
	return letter.Message, letter, nil
}

// LoadLetter reads a dead letter whose message is to be handled. It fails if the payload cannot be decoded.
func (q *Queue) LoadLetter(ctx context.Context, id int64) (*dlq.Letter, error) {
	letter, err := q.Letters.WithCodec(q.Codec).Load(ctx, q.DB, id)
	if err == nil && letter.Encoded {
		err = fmt.Errorf("%w: the payload of dead letter %d is encoded under key id %q: set Config.Codec to the codec that encoded it", handler.ErrCodec, id, letter.KeyID)
	}
	return letter, err
}

// prefetchLetters reads in one round trip the dead letters that the rows of a poll replay, if they are small. It
// ignores errors. The poller reads each missing letter separately, and reports the error of that read.
func (q *Queue) prefetchLetters(ctx context.Context, rows []*stored.Row) (letters map[int64]*dlq.Letter) {
	var ids []int64
	for _, row := range rows {
		if row.LetterID != 0 {
			ids = append(ids, row.LetterID)
		}
	}
	if len(ids) > 1 {
		ctx, cancel := context.WithTimeout(ctx, q.StatementTimeout)
		defer cancel()
		letters, _ = q.Letters.LoadMany(ctx, q.DB, q.MaxInFlightBytes/len(rows), ids...)
		maps.DeleteFunc(letters, func(_ int64, l *dlq.Letter) bool { return l.State != dlq.Replaying })
	}
	return letters
}

// postponeUnreadable postpones a row that cannot be read, and writes the cause into it. However often that
// happens, the message does not become a dead letter.
func (q *Queue) postponeUnreadable(ctx context.Context, row *stored.Row, cause error) {
	delay := stored.Delay{For: time.Second, Attempts: row.Attempts, Since: time.Now().Add(-row.Failing), Errors: errchain.Texts(cause)}

	// The tallies count the failed attempts for each retry rule. They are stored as the last of the row's
	// errors, which this write replaces. So they are written again, if they are well-formed.
	if stored.IsTallies(row.Tallies) {
		delay.Tallies = row.Tallies
	}
	if needsOperator(cause) {
		delay.For = unreadableDelay
		if row.LetterID != 0 { // a job of package dlqjobs recognises a failing replay by its attempts
			delay.Attempts = max(delay.Attempts, 1)
		}
		q.Logger.ErrorContext(ctx, "stored message cannot be read: postponed", slog.Int64("seq", row.Seq), slog.Any("error", cause))
	}

	// A row that was in a backlog returns to it, so that the later messages of its key go on waiting. With Tried,
	// no fetch takes the row until its delay is over. The other fields keep the row's history.
	if row.Backlog.Valid {
		place := &stored.Place{Backlog: row.Backlog.String, Tried: true, RefusedFor: row.RefusedFor, Suspect: row.Suspect || row.Abandoned}
		q.logLeaseError(ctx, q.Rows.Join(context.WithoutCancel(ctx), q.DB, row, place, delay))
		return
	}
	q.logLeaseError(ctx, q.Rows.Postpone(context.WithoutCancel(ctx), q.DB, row, delay))
}

// needsOperator reports whether a row stays unreadable until an operator acts.
// An unavailable database or key service recovers without one.
func needsOperator(cause error) bool {
	undecodable := errors.Is(cause, handler.ErrCodec) && !msgrow.IsAway(cause)
	return undecodable || errors.Is(cause, errUnreadable) || errors.Is(cause, dlq.ErrNotFound)
}
