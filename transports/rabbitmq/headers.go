package rabbitmq

import (
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// tableHeaders converts an AMQP header table to Semel's headers. It sorts them by name, because a table has
// no order of its own. Each header has the text form of its value, and its AMQP type as its tag (see [valueText]).
//
// A table cannot hold a name twice. An array of two or more plain values is
// therefore read as a repeated header, and a repeated header is sent as an
// array. Other arrays, and tables, are JSON text. If JSON would lose the AMQP type
// of a value inside them, a further header records those types: see [withNestedTypes].
func tableHeaders(table amqp.Table) handler.Headers {
	if len(table) == 0 {
		return nil
	}
	table = withNestedTypes(table)
	headers := make(handler.Headers, 0, len(table))
	for _, name := range slices.Sorted(maps.Keys(table)) {
		values := []any{table[name]}
		if list := repeats(table[name]); list != nil {
			values = list
		}
		for _, value := range values {
			tag, text := valueText(value)
			headers = append(headers, handler.Header{Name: name, Value: text, Tag: tag})
		}
	}
	return headers
}

// repeats returns the values of an array that stands for a repeated header, or nil.
func repeats(value any) []any {
	if list, ok := value.([]any); ok && len(list) > 1 && !slices.ContainsFunc(list, nested) {
		return list
	}
	return nil
}

// headersTable converts Semel's headers to an AMQP header table. It reverses [tableHeaders].
//
// It omits CC and BCC. RabbitMQ routes by them, and a forwarded header must not
// send the message to more queues.
func headersTable(headers handler.Headers) (amqp.Table, error) {
	table := make(amqp.Table, len(headers))
	repeated := map[string][]any{}
	for _, h := range headers {
		if len(h.Name) > maxShortString {
			return nil, fmt.Errorf("header name of %d bytes exceeds the AMQP limit of %d", len(h.Name), maxShortString)
		}
		if h.Name == "CC" || h.Name == "BCC" {
			continue
		}
		value := textValue(h.Tag, h.Value)
		if first, again := table[h.Name]; again {
			if len(repeated[h.Name]) == 0 {
				repeated[h.Name] = []any{first}
			}
			repeated[h.Name] = append(repeated[h.Name], value)
		} else {
			table[h.Name] = value
		}
	}
	for name, values := range repeated {
		table[name] = values
	}
	restoreNestedTypes(table, headers)
	return table, nil
}

// untypedValue converts a header without an AMQP type. Valid UTF-8 becomes a
// string, as other clients expect.
func untypedValue(value []byte) any {
	if utf8.Valid(value) {
		return string(value)
	}
	return value
}

func nested(value any) bool {
	switch value.(type) {
	case amqp.Table, []any:
		return true
	default:
		return false
	}
}

// encodedSize returns how many bytes a value takes in a table, at most. Each value begins with one byte for
// its type. A string, table or array then has four bytes for its length, and each name in a table has one.
func encodedSize(value any) int {
	switch v := value.(type) {
	case string:
		return 5 + len(v)
	case []byte:
		return 5 + len(v)
	case amqp.Table:
		size := 5
		for name, field := range v {
			size += 1 + len(name) + encodedSize(field)
		}
		return size
	case []any:
		size := 5
		for _, element := range v {
			size += encodedSize(element)
		}
		return size
	default:
		return 9 // the type, and the 8 bytes of the widest number
	}
}
