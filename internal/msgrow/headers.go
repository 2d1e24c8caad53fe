package msgrow

import "github.com/semel-go/semel/handler"

// NoTag stands for a header without an AMQP type in the column header_tags. That column has one
// character for each header: its handler.Header.Tag, or NoTag.
const NoTag = '-'

// EventHeaders reads the header columns of the outbox. A manually written row may have arrays of
// different lengths; missing elements are treated as unset.
func EventHeaders(names []string, values [][]byte, tags string) handler.Headers {
	if len(names) == 0 {
		return nil
	}
	return zipHeaders(names, values, tags)
}

// zipHeaders returns one header for each name.
func zipHeaders(names []string, values [][]byte, tags string) handler.Headers {
	headers := make(handler.Headers, len(names))
	for i, name := range names {
		headers[i].Name = name
		if i < len(values) {
			headers[i].Value = values[i]
		}
		if i < len(tags) && tags[i] != NoTag {
			headers[i].Tag = tags[i]
		}
	}
	return headers
}
