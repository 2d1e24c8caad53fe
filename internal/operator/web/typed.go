package web

import (
	"log/slog"
	"net/http"
	"strings"
)

// maxTyped bounds the form that [Address.Typed] reads. It fits the largest payload that the console edits.
const maxTyped = 2 << 20

// Typed returns the text that an operator has typed or pasted into the form of r, or "". A page that refuses
// the form shows that text, so that it is not lost. A form from another site has no such text, or that site
// could put its words on our pages.
func (a Address) Typed(w http.ResponseWriter, r *http.Request) string {
	if r.Method != http.MethodPost || a.Refusal(r, slog.New(slog.DiscardHandler)) != "" {
		return ""
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxTyped)
	var texts []string
	for _, field := range []string{"payload", "result", "why", "owner"} {
		if text := r.PostFormValue(field); strings.TrimSpace(text) != "" {
			texts = append(texts, strings.ReplaceAll(text, "\r\n", "\n"))
		}
	}
	return strings.Join(texts, "\n\n")
}
