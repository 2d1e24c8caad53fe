package calls

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit/requestkit"
)

// One POST with a timeout of 8 s meets a concurrency limit, a rate limit or a 429. Each row states whether the
// real transport sends it, how long it sleeps first, and what that means for its call.
func TestAdmission_SendsSleepsOrFails(t *testing.T) {
	t.Parallel()

	const (
		soon    = time.Second
		quarter = 2 * time.Second
		half    = 4 * time.Second
		late    = 6 * time.Second
		never   = 20 * time.Second
	)
	tests := []struct {
		name  string
		scene scene
		want  fate
	}{
		{"Free", scene{from: keylessCall, allowsBacklog: true}, fate{result: "sent"}},

		{"Seat/Backlog", scene{allowsBacklog: true, seatIn: soon}, fate{result: "no seat"}},
		{"Seat/NoBacklog", scene{seatIn: soon}, fate{result: "sent", after: soon}},
		{"Seat/NoBacklogTooLate", scene{seatIn: late}, fate{result: "no seat", after: quarter}},
		{"Seat/AfterAMail", scene{allowsBacklog: true, afterMail: true, seatIn: late}, fate{result: "sent", after: late}},
		{"Seat/Process", scene{from: process, seatIn: late}, fate{result: "sent", after: late}},
		{"Seat/Call", scene{from: keyedCall, allowsBacklog: true, seatIn: soon}, fate{result: "no seat", stopped: true}},
		{"Seat/CallAfterAMail", scene{from: keyedCall, allowsBacklog: true, afterMail: true, seatIn: late}, fate{result: "no seat", after: quarter, stopped: true}},
		{"Seat/CallAfterItsWrite", scene{from: keyedCall, allowsBacklog: true, afterWrite: true, seatIn: never}, fate{result: "sent", after: half}},
		{"Seat/KeylessCall", scene{from: keylessCall, allowsBacklog: true, seatIn: soon}, fate{result: "sent", after: soon, suspended: true}},
		{"Seat/KeylessCallTooLate", scene{from: keylessCall, seatIn: late}, fate{result: "no seat", after: quarter, suspended: true, stopped: true}},

		{"Turn/Backlog", scene{allowsBacklog: true, turnIn: soon}, fate{result: "no turn"}},
		{"Turn/AboutToBeLost", scene{allowsBacklog: true, turnIn: 20 * time.Millisecond}, fate{result: "sent", after: 20 * time.Millisecond}},
		{"Turn/FromTheBacklog", scene{allowsBacklog: true, fromBacklog: true, turnIn: soon}, fate{result: "sent", after: soon}},
		{"Turn/NoBacklog", scene{turnIn: soon}, fate{result: "sent", after: soon}},
		{"Turn/NoBacklogTooLate", scene{turnIn: late}, fate{result: "no turn", after: quarter}},
		{"Turn/Process", scene{from: process, turnIn: late}, fate{result: "sent", after: late}},
		{"Turn/AfterAMail", scene{allowsBacklog: true, afterMail: true, turnIn: 3 * time.Second}, fate{result: "sent", after: 3 * time.Second}},
		{"Turn/AfterAMailTooLate", scene{allowsBacklog: true, afterMail: true, turnIn: late}, fate{result: "no turn"}},
		{"Turn/KeylessCall", scene{from: keylessCall, allowsBacklog: true, turnIn: soon}, fate{result: "no turn", stopped: true}},
		{"Turn/KeylessCallWithoutBacklog", scene{from: keylessCall, turnIn: soon}, fate{result: "sent", after: soon, suspended: true}},
		{"Turn/KeylessCallAfterAMail", scene{from: keylessCall, allowsBacklog: true, afterMail: true, turnIn: soon}, fate{result: "sent", after: soon}},
		{"Turn/CallAfterItsWrite", scene{from: keyedCall, allowsBacklog: true, afterWrite: true, turnIn: soon}, fate{result: "sent", after: soon}},

		{"Hold/Backlog", scene{allowsBacklog: true, hold: soon}, fate{result: "held"}},
		{"Hold/NoBacklog", scene{hold: soon}, fate{result: "sent", after: soon}},
		{"Hold/NoBacklogTooLong", scene{hold: never}, fate{result: "held", after: quarter}},
		{"Hold/AfterAMail", scene{allowsBacklog: true, afterMail: true, hold: soon}, fate{result: "sent", after: soon}},
		{"Hold/AfterAMailTooLong", scene{allowsBacklog: true, afterMail: true, hold: never}, fate{result: "held"}},
		{"Hold/Call", scene{from: keyedCall, allowsBacklog: true, hold: soon}, fate{result: "held", stopped: true}},
		{"Hold/CallAfterAMail", scene{from: keyedCall, allowsBacklog: true, afterMail: true, hold: soon}, fate{result: "sent", after: soon}},
		{"Hold/CallAfterAMailTooLong", scene{from: keyedCall, allowsBacklog: true, afterMail: true, hold: never}, fate{result: "held", stopped: true}},
		{"Hold/CallAfterItsWriteTooLong", scene{from: keyedCall, allowsBacklog: true, afterWrite: true, hold: never}, fate{result: "held", after: quarter}},
		{"Hold/KeylessCall", scene{from: keylessCall, allowsBacklog: true, hold: soon}, fate{result: "sent", after: soon, suspended: true}},
		{"Hold/KeylessCallTooLong", scene{from: keylessCall, allowsBacklog: true, hold: never}, fate{result: "held", after: quarter, suspended: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) { require.Equal(t, tt.want, tt.scene.play(t)) })
		})
	}
}

// sender is the code that makes a request.
type sender int8

const (
	plainHandler sender = iota // the handler of a source's message
	process                    // the handler of a message that was passed to Inbox.Process
	keyedCall                  // a call whose provider has idempotency keys
	keylessCall                // a call whose unknown outcome would need an operator
)

// scene describes the situation of one request.
type scene struct {
	from sender

	// allowsBacklog lets the message join a backlog, and fromBacklog says that it was taken from there.
	allowsBacklog, fromBacklog bool

	// afterMail lets the message send a POST first, and afterWrite lets its call do so. Both go to another host.
	afterMail, afterWrite bool

	// seatIn, turnIn and hold are the times until a seat is free, a turn comes, and the hold after a
	// 429 ends. Zero means that there is no such limit.
	seatIn, turnIn, hold time.Duration
}

// fate is what has happened to the request of a scene.
type fate struct {
	result string
	after  time.Duration

	// suspended reports that the ledger has taken the call's intent back for the sleep, and stopped
	// that it has stopped the user's function.
	suspended, stopped bool
}

func (s scene) play(t *testing.T) (f fate) {
	host := &limitedHost{scene: s}
	cfg := httpbreaker.Config{Base: host, RequestTimeout: time.Hour, Logger: slog.New(slog.DiscardHandler)}
	if s.seatIn > 0 {
		cfg.MaxConcurrent = 1
	}
	if s.turnIn > 0 {
		cfg.MaxRate = request.RateOf(host)
	}
	transport := httpbreaker.New(cfg)
	post := func(ctx context.Context, url string) error {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
		resp, err := transport.RoundTrip(req)
		if err == nil {
			_ = resp.Body.Close()
		}
		return err
	}
	work := func(ctx context.Context) error {
		if s.afterWrite {
			require.NoError(t, post(ctx, "http://other.test/"))
		}
		if s.hold > 0 {
			require.NoError(t, post(t.Context(), "http://provider.test/refuse"))
		}
		if s.seatIn > 0 {
			go func() { _ = post(t.Context(), "http://provider.test/slow") }()
			synctest.Wait()
		}
		began := time.Now()
		host.turnAt = began.Add(s.turnIn)
		err := post(ctx, "http://provider.test/")
		f.result, f.after = resultOf(err), time.Since(began)
		return err
	}

	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	message := &request.Message{
		Context:    handler.WithCause(ctx, &handler.Cause{MessageID: [16]byte{1}, Attempt: 1}),
		Backlogs:   sceneBacklogs{requestkit.Backlogs{AllowsBacklog: s.allowsBacklog}, s.fromBacklog},
		FromCaller: s.from == process,
	}
	if s.afterMail {
		require.NoError(t, post(message, "http://mail.test/"))
	}
	switch s.from {
	case plainHandler, process:
		_ = work(message)
	case keyedCall:
		a := &admission{repeatable: true}
		f.stopped = a.run(message, work).stopped != nil
	case keylessCall:
		a := &admission{suspend: func(sleep func()) error {
			f.suspended = true
			sleep()
			return nil
		}}
		f.stopped = a.run(message, work).stopped != nil
	}
	return f
}

func resultOf(err error) string {
	switch {
	case err == nil:
		return "sent"
	case request.CapOf(err) != nil:
		return "no seat"
	case request.QuotaOf(err) != nil:
		return "no turn"
	case errors.Is(err, request.ErrHeld):
		return "held"
	default:
		return err.Error()
	}
}

// sceneBacklogs stands for the inbox's backlogs.
type sceneBacklogs struct {
	requestkit.Backlogs

	fromBacklog bool
}

func (b sceneBacklogs) IsFromBacklog() bool { return b.fromBacklog }

// limitedHost is the base transport of a scene, and the schedule of its MaxRate.
type limitedHost struct {
	request.Schedule

	scene  scene
	turnAt time.Time
}

func (h *limitedHost) RoundTrip(req *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	switch req.URL.Path {
	case "/slow":
		select {
		case <-time.After(h.scene.seatIn):
		case <-req.Context().Done():
		}
	case "/refuse":
		resp.StatusCode = http.StatusTooManyRequests
		resp.Header.Set("Retry-After", strconv.Itoa(int(h.scene.hold.Seconds())))
	}
	return resp, nil
}

func (*limitedHost) Gap() time.Duration { return time.Second }

func (h *limitedHost) Book(_ context.Context, _ string, c request.Claim) (request.Turn, error) {
	wait := max(time.Until(h.turnAt), 0)
	from := time.Now().Add(wait)
	return request.Turn{IsBooked: wait <= c.Within, From: from, Until: from.Add(50 * time.Millisecond)}, nil
}
