// Package httphandler calls Semel from a plain HTTP handler.
package httphandler

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// New returns a handler that answers 200 for a settled message, also a dead letter,
// and 503 if the sender must retry. Mount it behind your authentication. For signed
// webhooks, use transports/webhook.
func New(in *inbox.Inbox) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("Idempotency-Key")
		if err := dedup.CheckID(id); err != nil {
			http.Error(w, "header Idempotency-Key: "+err.Error(), http.StatusBadRequest)
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if errors.As(err, new(*http.MaxBytesError)) {
			http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
			return
		} else if err != nil {
			retry(w, err)
			return
		}
		outcome, err := in.Process(r.Context(), &handler.Message{ID: id, Payload: body})
		if err != nil {
			retry(w, err)
			return
		}
		fmt.Fprintln(w, outcome)
	}
}

func retry(w http.ResponseWriter, err error) {
	log.Print(err)
	w.Header().Set("Retry-After", "1")
	http.Error(w, "send the message again", http.StatusServiceUnavailable)
}
