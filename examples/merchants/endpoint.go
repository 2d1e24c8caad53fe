package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
)

// newEndpoint returns the service's HTTP handler:
//
//	POST /merchants/{id}/approval
//	If-Match: "1"
//
// If-Match is the sequence number that the reviewer saw.
func newEndpoint(a approvals) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /merchants/{id}/approval", func(w http.ResponseWriter, r *http.Request) {
		seen, err := strconv.ParseInt(strings.Trim(r.Header.Get("If-Match"), `"`), 10, 64)
		if err != nil {
			http.Error(w, `the merchant's sequence number is required, as in If-Match: "1"`, http.StatusPreconditionRequired)
			return
		}
		changed, err := a.approve(r.Context(), r.PathValue("id"), seen)
		switch {
		case err == nil && changed:
			w.WriteHeader(http.StatusCreated)
		case err == nil:
			w.WriteHeader(http.StatusOK)
			fmt.Fprintln(w, "already approved")
		case errors.Is(err, errNoMerchant):
			http.Error(w, err.Error(), http.StatusNotFound)
		case errors.Is(err, errStale):
			http.Error(w, err.Error(), http.StatusPreconditionFailed)
		case errors.Is(err, errAccountTaken):
			http.Error(w, err.Error(), http.StatusConflict)
		default: // such as an outage; a repeat is safe, even if the approval has committed
			slog.WarnContext(r.Context(), "approval failed", slog.Any("error", err))
			w.Header().Set("Retry-After", "1")
			http.Error(w, "try again", http.StatusServiceUnavailable)
		}
	})
	return mux
}
