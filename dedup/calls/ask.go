package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// confirmsNotDone asks [Options.WasItDone]. After any answer but No, it sets the outcome of t.
func (l *Ledger) confirmsNotDone(ctx context.Context, t *try) bool {
	l.trace(ctx, BeforeAsk, t.call)
	askCtx, cancel := context.WithDeadlineCause(ctx, t.began.Add(t.opts.Timeout), ErrTimeout)
	defer cancel()
	var (
		result []byte
		answer Answer
	)
	// WasItDone only reads, so a rate limit may stop it and let it run again later.
	question := &admission{repeatable: true, followsRun: t.ranUserCode}
	t.ranUserCode = true
	r := question.run(askCtx, func(ctx context.Context) (err error) {
		result, answer, err = t.opts.WasItDone(ctx, t.call)
		return err
	})
	err := cmp.Or(r.stopped, r.err)
	switch {
	case err != nil && t.askedTooLong(err):
		// Some errors, such as handler.InFlight, cost the message no attempt, so it could otherwise ask for ever.
		t.outcome = t.unknown(fmt.Errorf("ask the provider: %w", err))
	case err != nil: // the call keeps its state, so the next try asks again
		t.outcome = outcome{state: t.row().state, err: fmt.Errorf("ask whether %s was done: %w", t.call.name(), err)}
	case answer == Yes:
		t.outcome = outcome{state: callstore.Done, result: result}
	case answer == No:
		t.notDone = true // the rest of this try treats the earlier requests as resolved: see [try.unresolved]
		return true
	case t.unsent(): // the answer is Unclear, but nothing was sent, so no operator is needed
		t.outcome = outcome{state: t.row().state, err: handler.Unavailable(fmt.Errorf("ask whether %s was done before sending it: the provider's response is inconclusive", t.call.name()))}
	default:
		t.outcome = t.unknown(errors.New("the provider's response is inconclusive"))
	}
	return false
}
