package handler_test

import (
	"strings"
	"testing"

	"github.com/semel-go/semel/handler"
)

// BenchmarkJSON measures healthy payloads, with and without a real zero.
func BenchmarkJSON(b *testing.B) {
	unread := strings.Repeat(`"billing_details":{"city":"Berlin","lines":["a",1,null]},`, 50)
	h := decodes[struct {
		Data transfer `json:"data"`
	}]()
	for name, payload := range map[string]string{
		"Small":     `{"data":{"id":"p1","amount_cents":500}}`,
		"SmallZero": `{"data":{"id":"p1","amount_cents":0}}`,
		"AllZero":   `{"data":{"amount_cents":0}}`,
		"LargeZero": `{"data":{` + unread + `"id":"p1","amount_cents":0}}`,
	} {
		b.Run(name, func(b *testing.B) {
			ctx, msg := b.Context(), &handler.Message{Payload: []byte(payload)}
			b.ReportAllocs()
			for b.Loop() {
				_ = h(ctx, nil, msg)
			}
		})
	}
}
