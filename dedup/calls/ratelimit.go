package calls

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/provider/ratelimit"
)

// A crash leaves a started call with an unknown outcome, so a call must not wait in that state.
// But only its request tells which limit applies, and the intent must come before any request.
// So a held request fails at once, the ledger takes the intent back, and only then waits.
// Later tries of that call know its limit, and wait before they record anything.

// maxHolds bounds the memory of held calls. A forgotten call finds its limit again.
const maxHolds = 10_000

// holds remembers the limits that calls have met. The zero value is ready, and safe for concurrent use.
type holds struct {
	// hiding holds the consumers whose functions have hidden the error of a held request.
	hiding sync.Map

	mu     sync.Mutex // guards byCall
	byCall map[callID]ratelimit.Hold
}

type callID struct {
	consumer, step string
	message        dedup.ID
}

func (c Call) id() callID { return callID{c.Consumer, c.Step, c.MessageID} }

func (h *holds) remember(c Call, hold ratelimit.Hold) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byCall == nil || len(h.byCall) == maxHolds {
		h.byCall = make(map[callID]ratelimit.Hold)
	}
	h.byCall[c.id()] = hold
}

// wait returns nil if no known limit holds c back.
func (h *holds) wait(ctx context.Context, c Call) error {
	h.mu.Lock()
	hold := h.byCall[c.id()]
	delete(h.byCall, c.id())
	h.mu.Unlock()
	if hold == nil {
		return nil
	}
	err := hold.Wait(ctx)
	if err != nil {
		h.remember(c, hold)
	}
	return err
}

// limitWatch is the [ratelimit.Call] of one try.
type limitWatch struct {
	requests *requests

	// hidesErrors reports that the ledger might not recognise the error of a held request.
	hidesErrors bool

	mu   sync.Mutex // guards the fields below
	hold ratelimit.Hold

	// rejected reports that a held request was told to fail at once.
	rejected bool
}

func (l *Ledger) watchLimits(t *try) *limitWatch {
	_, hides := l.holds.hiding.Load(t.call.Consumer)
	return &limitWatch{requests: &t.requests, hidesErrors: hides}
}

// Refused implements [ratelimit.Call].
func (w *limitWatch) Refused(h ratelimit.Hold) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hold = h
}

// Held implements [ratelimit.Call]. After an earlier request, such as one for a token, an error
// would leave the outcome unknown. A short sleep can still complete that call.
func (w *limitWatch) Held(h ratelimit.Hold) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hold, w.rejected = h, w.requests.all.Load() == 0 && !w.hidesErrors
	return w.rejected
}

// noteLimit draws the conclusions from a try whose function has returned err. The outcome is set.
func (l *Ledger) noteLimit(ctx context.Context, t *try, w *limitWatch, err error) {
	w.mu.Lock()
	hold, rejected := w.hold, w.rejected
	w.mu.Unlock()
	if hold != nil && t.outcome.state == Ready { // a started call would gain nothing, and markExpiry needs its row
		l.holds.remember(t.call, hold)
	}
	switch {
	case !rejected || t.requests.all.Load() > 0:
	case !isNotSent(err):
		if _, warned := l.holds.hiding.LoadOrStore(t.call.Consumer, true); !warned {
			l.cfg.Logger.WarnContext(ctx, "call hides the error of a held request: wrap the errors of its HTTP client",
				slog.String("consumer", t.call.Consumer), slog.String("step", t.call.Step))
		}
	case errors.Is(err, ratelimit.ErrHeld):
		t.heldBy = hold
	}
}

// markExpiry tells the inbox how long an unresolved call can still be repeated. Behind a
// backlog its key could expire.
func (t *try) markExpiry(err error, grace time.Duration) error {
	if err == nil || t.outcome.state != Started || t.opts.AskFirst || t.opts.KeyTTL < 0 {
		return err
	}
	lastStart := t.call.SentFirst.Add(t.opts.KeyTTL - t.opts.Timeout - grace)
	if left := lastStart.Sub(t.now) - time.Since(t.began); left > 0 {
		return ratelimit.Expiring(err, left)
	}
	return err
}
