package control

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// KeepsOrder reports whether src delivers the messages of each key in order.
func KeepsOrder(src handler.Source) bool {
	ordered, ok := src.(handler.OrderedSource)
	return ok && ordered.KeepsOrder() == nil
}

// WhyNotStrict returns the reason why Strict cannot be the default for a source that keeps the order, or "".
// With several topics or a derived key, a message can precede one that it needs, and would block its key.
func WhyNotStrict(src handler.Source, derivesKey bool, level pgx.TxIsoLevel) string {
	switch {
	case FactsOf(src).Topics > 1:
		return "it reads several topics, which have no order among each other"
	case derivesKey:
		return "Config.Key is set, and the source does not know that key"
	case level != "" && level != pgx.ReadCommitted:
		return "Strict needs READ COMMITTED in TxOptions.IsoLevel"
	}
	return ""
}
