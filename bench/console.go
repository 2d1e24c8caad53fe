package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/semel-go/semel/console"
)

// consolePages measures whole pages. The shared figures are measured apart,
// because later pages do not wait for them.
func (b *bench) consolePages(ctx context.Context) (result, error) {
	db, _, group, err := b.largestGroup(ctx)
	if err != nil {
		return result{}, err
	}
	h := console.New(db.pool, console.Config{Schema: db.schema, Authorize: func(*http.Request) console.Access { return console.Access{View: true} }})
	defer h.Close()
	get := func(path string) (complete bool, err error) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
		if w.Code != http.StatusOK {
			return false, fmt.Errorf("status %d", w.Code)
		}
		return !strings.Contains(w.Body.String(), "Counting dead letters"), nil
	}
	began := time.Now()
	for complete := false; !complete; {
		if complete, err = get("/"); err != nil {
			return result{}, err
		}
	}
	first := time.Since(began)
	pages := map[string]func() error{}
	for _, path := range []string{
		"/", "/dead", "/dead?consumer=consumer-0", fmt.Sprint("/dead?before=", b.letters/2), "/cause?id=" + group,
		"/message?letter=4", "/message?q=order-4", "/message?q=4", "/outbox", "/calls", "/decisions",
	} {
		pages[path] = func() error { return errorOf(get(path)) }
	}
	r, err := b.slowest(pages)
	r.details = append(r.details, fmt.Sprintf("the first overview took %d ms", first.Milliseconds()))
	return r, err
}
