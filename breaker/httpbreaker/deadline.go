package httpbreaker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// errLate ends a request whose deadline passed before its body was written.
var errLate = errors.New("deadline passed before the request was sent: the process was suspended")

// deadlineBody is a request body that fails after the request's deadline. While
// a process is suspended, another process may repeat its request. The suspended
// process must not send that request when it resumes. The context alone does not
// prevent that, because its timer may not have fired yet.
type deadlineBody struct {
	io.ReadCloser
	ctx context.Context //nolint:containedctx // that of the request
}

// Read also checks the wall clock, which advances while a machine sleeps.
func (b *deadlineBody) Read(p []byte) (int, error) {
	if deadline, ok := b.ctx.Deadline(); ok {
		// Round(0) compares by the wall clock. On some systems, the monotonic clock
		// stops while the machine sleeps.
		if now := time.Now(); now.After(deadline) || now.Round(0).After(deadline.Round(0)) {
			return 0, errLate
		}
	}
	return b.ReadCloser.Read(p)
}

// sendInTime wraps Body and the results of GetBody in a deadlineBody.
func sendInTime(req *http.Request) {
	if req.Body == nil || req.Body == http.NoBody {
		return
	}
	ctx, again := req.Context(), req.GetBody
	req.Body = &deadlineBody{ReadCloser: req.Body, ctx: ctx}
	if again == nil {
		return
	}
	req.GetBody = func() (io.ReadCloser, error) {
		body, err := again()
		if err != nil {
			return nil, err
		}
		return &deadlineBody{ReadCloser: body, ctx: ctx}, nil
	}
}
