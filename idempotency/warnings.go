package idempotency

import (
	"context"
	"log/slog"
	"strings"
	"sync"
)

// warnings reports committed responses that their handler probably did not mean to store.
// It is safe for concurrent use.
type warnings struct {
	log *slog.Logger

	// logged has the pattern of each route that was reported. The program's routes bound its size.
	logged sync.Map
}

// check warns if the handler has written no response. It does so once for each route, so that a harmless
// route does not hide another.
func (w *warnings) check(ctx context.Context, req *request, resp *response) {
	if !resp.implicit {
		return
	}
	if _, logged := w.logged.LoadOrStore(strings.Clone(req.original.Pattern), nil); !logged {
		w.log.WarnContext(ctx, "handler committed without writing a response: write its status to the ResponseWriter that it is given",
			slog.String("route", routeOf(req.original)), slog.Int("status", resp.status))
	}
}
