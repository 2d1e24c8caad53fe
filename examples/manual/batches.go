package manual

import (
	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Batched returns a consumer whose transactions hold up to 10 messages.
func Batched(source handler.Source, h handler.Func) semel.Consumer {
	return semel.Consumer{Name: "orders", Source: source, Handler: h, Config: inbox.Config{MaxBatch: 10}}
}
