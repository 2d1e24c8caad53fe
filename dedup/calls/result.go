package calls

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// Result returns the result that [Ledger.Do] stored for a step. Use it if you make the call in
// inbox.Config.Prepare. You do not need it with [handler.Prepared], which passes the result to its
// handler. Call Result from the handler, with the handler's transaction. The error wraps
// [ErrNotDone] if the call does not exist or is not done.
func (l *Ledger) Result(ctx context.Context, tx pgx.Tx, msg *handler.Message, step string) ([]byte, error) {
	cause := handler.CauseFrom(ctx)
	if cause == nil || cause.Consumer == "" {
		return nil, fmt.Errorf("result of call %.64q: context has no consumer: pass the context that the handler received", step)
	}
	if err := l.checkSchema(ctx); err != nil {
		return nil, fmt.Errorf("result of call %.64q: %w", step, err)
	}
	t := &try{consumerID: dedup.ConsumerID(cause.Consumer), call: Call{MessageID: messageID(cause, msg), Step: step}}
	s, state, err := l.load(ctx, tx, t)
	switch {
	case err != nil:
		return nil, err
	case !s.found:
		return nil, fmt.Errorf("result of %s: %w: it was not made", t.call.name(), ErrNotDone)
	case state != callstore.Done:
		return nil, fmt.Errorf("result of %s: %w: its state is %s", t.call.name(), ErrNotDone, state)
	}
	result, err := s.decode(ctx, l.cfg.Codec)
	if err != nil {
		return nil, fmt.Errorf("result of %s: %w", t.call.name(), err)
	}
	return result, nil
}

// load reads the state and the result of the call that t names. It notes in t.server which database server
// has answered. A missing call is no error: s.found is then false.
func (l *Ledger) load(ctx context.Context, db callstore.Querier, t *try) (s stored, state callstore.State, err error) {
	err = db.QueryRow(ctx, l.sql("result"), t.consumerID, t.call.MessageID, t.call.Step).
		Scan(t.server.Targets(&state, pgscan.Bytes(&s.result), &s.codec, &s.lost)...)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return stored{}, 0, nil
	case err != nil:
		return stored{}, 0, sqlstate.MarkOutage(fmt.Errorf("read %s: %w", t.call.name(), err))
	}
	s.found = true
	return s, state, nil
}

// stored is the result of a call in its stored form.
type stored struct {
	found   bool // found reports that the call has a row.
	settled bool // settled reports that the message has its outcome, so no call may be made for it.
	result  []byte
	codec   pgtype.Text // codec names the codec's key. It is NULL if result is not encoded.
	lost    pgtype.Text // lost says why the result was not kept.
}

func (s stored) decode(ctx context.Context, codec handler.Codec) ([]byte, error) {
	if s.lost.Valid {
		return nil, handler.Permanent(fmt.Errorf("%w: %s", ErrNotKept, s.lost.String))
	}
	return msgrow.Payload{Bytes: s.result, KeyID: s.codec.String, Encoded: s.codec.Valid}.Decode(ctx, codec)
}

// encode returns the stored form of result. It drops a result that is too
// large, because the call must still be recorded as done.
func (l *Ledger) encode(ctx context.Context, result []byte) (stored, error) {
	if len(result) > l.cfg.MaxResult {
		return stored{lost: errorText(fmt.Errorf("it has %d bytes, at most %d are allowed", len(result), l.cfg.MaxResult))}, nil
	}
	p, err := msgrow.Encode(ctx, l.cfg.Codec, result)
	if err != nil {
		return stored{}, err
	}
	return stored{result: p.Bytes, codec: pgtype.Text{String: p.KeyID, Valid: p.Encoded}}, nil
}
