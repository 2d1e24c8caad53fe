package identity

import (
	"bytes"
	"slices"

	"github.com/semel-go/semel/handler"
)

// repeatedID reports whether the message's id comes from a header that occurs with different values. The id
// has only the first value, so different messages may share it: see [attempt.Identity.NoteRepeated].
//
// It returns the name of that header, and all values of the headers that form the id. For other messages
// the name is empty.
func repeatedID(msg *handler.Message) (header string, values [][]byte) {
	// These are the sets of headers from which [handler.Message.ReadHeaders] makes an id.
	for _, names := range [...][]string{
		{handler.HeaderID},
		{"ce_source", "ce_id"},
		{"cloudEvents_source", "cloudEvents_id"},
		{"cloudEvents:source", "cloudEvents:id"},
		{"id"},
	} {
		i := slices.IndexFunc(names, func(name string) bool { return valuesDiffer(msg.Headers, name) })
		if i < 0 {
			continue
		}
		var firsts, all [][]byte
		for _, name := range names {
			given := slices.DeleteFunc(msg.Headers.All(name), func(value []byte) bool { return len(value) == 0 })
			firsts = append(firsts, given[:min(len(given), 1)]...)
			all = append(all, slices.CompactFunc(given, bytes.Equal)...) // a forwarder may repeat the last value
		}
		if string(bytes.Join(firsts, []byte(" "))) == msg.ID { // otherwise the id came from somewhere else
			return names[i], all
		}
	}
	return "", nil
}

// valuesDiffer reports whether a header has two different values that are not empty.
func valuesDiffer(headers handler.Headers, name string) bool {
	var previous []byte
	for _, h := range headers {
		if h.Name != name || len(h.Value) == 0 {
			continue
		}
		if previous != nil && !bytes.Equal(previous, h.Value) {
			return true
		}
		previous = h.Value
	}
	return false
}
