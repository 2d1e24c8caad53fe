package rabbitmq

import (
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// Headers that stand for AMQP properties, as [handler.HeaderContentType] and
// [handler.HeaderContentEncoding] do. A source fills them from the properties,
// and a publisher fills the properties from them.
const (
	headerAppID   = "app-id"
	headerReplyTo = "reply-to"
)

// withProperties adds those properties of d that arrive as headers. The headers must be sorted by name, and
// stay so. If a header has a property's name but another value, both are kept, and the property comes first.
func withProperties(headers handler.Headers, d *amqp.Delivery) handler.Headers {
	for _, p := range [...]struct{ name, value string }{
		{headerAppID, d.AppId},
		{handler.HeaderContentEncoding, d.ContentEncoding},
		{handler.HeaderContentType, d.ContentType},
		{headerReplyTo, d.ReplyTo},
	} {
		at, found := slices.BinarySearchFunc(headers, p.name, func(h handler.Header, name string) int { return strings.Compare(h.Name, name) })
		if p.value != "" && (!found || string(headers[at].Value) != p.value) {
			headers = slices.Insert(headers, at, handler.Header{Name: p.name, Value: []byte(p.value), Tag: tagText})
		}
	}
	return headers
}

// takeProperty returns the value for the AMQP property that the header name stands for. If the header has
// one value, it also stays in the table. If it has two different values, the first moves to the property and
// only the second stays, which reverses [withProperties]. In any other case the table keeps all values, and
// the property gets the first. [property] returns "" for a value that is too long for a property, and such a
// value stays in the table too.
func takeProperty(table amqp.Table, name string) string {
	text, _ := table[name].(string)
	if values, ok := table[name].([]any); ok && len(values) > 1 {
		text, _ = values[0].(string)
		if len(values) == 2 && property(text) != "" && values[1] != text {
			table[name] = values[1]
		}
	}
	return property(text)
}
