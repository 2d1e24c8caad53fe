package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
)

// ErrNotStarted is the error of a message that [Inbox.ProcessBatch] did not start,
// because an earlier message of the call is unsettled. It wraps that message's error.
var ErrNotStarted = errors.New("an earlier message is unsettled")

// Result is the result of one message of [Inbox.ProcessBatch].
type Result struct {
	Outcome handler.Outcome
	Err     error // nil: the caller may acknowledge the message
}

// ProcessBatch is [Inbox.Process] for many messages, such as one poll of the caller's own
// consumer. Messages of one key are handled in the order given. Others run concurrently,
// and share transactions as [Config.MaxBatch] allows. It is safe for concurrent use.
//
// It always returns a result for each message, and the first of their errors. With a nil
// error the caller may acknowledge all messages. Otherwise each message with an error
// must be delivered again. No message overtakes an unsettled one of its key: it gets
// [ErrNotStarted].
func (in *Inbox) ProcessBatch(ctx context.Context, msgs []*handler.Message) ([]Result, error) {
	results := make([]Result, len(msgs))
	err := in.accept(ctx, "handle", msgs...)
	if err == nil {
		err = in.checkGates()
	}
	rest, restErr := results, err
	for chunk := range slices.Chunk(msgs, in.cfg.MaxInFlight) { // bounds the goroutines
		if err != nil {
			break
		}
		if err = in.processChunk(ctx, chunk, rest[:len(chunk)]); err != nil {
			restErr = fmt.Errorf("%w: %w", ErrNotStarted, err)
		}
		rest = rest[len(chunk):]
	}
	for i := range rest {
		rest[i].Err = restErr
	}
	return results, err
}

func (in *Inbox) processChunk(ctx context.Context, msgs []*handler.Message, results []Result) (err error) {
	tasks := make([]*task, len(msgs))
	for i, msg := range msgs {
		tasks[i] = in.newTask(msg, policy.Process)
	}
	for i, r := range in.submit(ctx, tasks...) {
		results[i] = Result{r.Outcome, in.wrap("handle", msgs[i], r.Err)}
		err = cmp.Or(err, results[i].Err)
	}
	return err
}
