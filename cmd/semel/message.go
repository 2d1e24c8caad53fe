package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/display"
)

// This file formats the parts of a message for the show and list commands. The print functions write text,
// and the put functions add keys to a JSON object.

// printMessage prints the fields of m other than headers and payload. claimedAs is the UUID that stands for
// the message's id in the tables.
func printMessage(w io.Writer, m *handler.Message, claimedAs string) {
	o := &m.Origin
	field := output.Fields(w)
	field("message", m.ID)
	field("dedup id", claimedAs)
	field("timer name", timerName(m))
	field("type", m.Type)
	field("key", string(m.Key))
	if m.Version != 0 {
		field("version", strconv.FormatInt(m.Version, 10))
	}
	field("correlation id", m.CorrelationID)
	field("causation id", m.CausationID)
	field("source", m.Source)
	field("content type", m.ContentType)
	if !m.OccurredAt.IsZero() {
		field("occurred", output.Time(m.OccurredAt))
	}
	field("from", strings.TrimSpace(o.Transport+" "+o.Topic))
	if o.Position != "" {
		field("position", fmt.Sprintf("%s (partition %d, offset %d)", o.Position, o.Partition, o.Offset))
	}
	field("exchange", o.Exchange)
	field("routing key", o.RoutingKey)
	if !o.Time.IsZero() {
		field("broker time", output.Time(o.Time))
	}
}

// timerName returns "" unless m is a timer with a name.
func timerName(m *handler.Message) string {
	if m.Origin.Transport != producers.Timer {
		return ""
	}
	return producers.TimerName(m.ID)
}

// printErrors shows the chain of errors of the last attempt.
func printErrors(w io.Writer, chain []string) {
	if len(chain) == 0 {
		return
	}
	fmt.Fprint(w, "\nerrors, outermost first\n")
	for _, text := range chain {
		fmt.Fprintf(w, "  %s\n", strings.ReplaceAll(display.Escape(text), "\n", "\n    "))
	}
}

// putMessage sets the fields of m other than headers and payload.
func putMessage(o output.Object, m *handler.Message) {
	o.Put("message_id", []byte(m.ID))
	o.PutText("timer_name", timerName(m))
	o.PutText("message_type", m.Type)
	o.PutText("key", string(m.Key))
	o.PutText("correlation_id", m.CorrelationID)
	o.PutText("causation_id", m.CausationID)
	o.PutText("source", m.Source)
	o.PutText("content_type", m.ContentType)
	o.PutTime("occurred_at", m.OccurredAt)
	if m.Version != 0 {
		o["message_version"] = m.Version
	}
	from := &m.Origin
	origin := output.Object{"redelivered": from.Redelivered}
	origin.PutText("transport", from.Transport)
	origin.PutText("topic", from.Topic)
	origin.PutText("position", from.Position)
	origin.PutText("exchange", from.Exchange)
	origin.PutText("routing_key", from.RoutingKey)
	origin.PutTime("time", from.Time)
	if from.Position != "" {
		origin["partition"], origin["offset"] = from.Partition, from.Offset
	}
	o["origin"] = origin
}

// nameOr returns the name of a consumer, or its id if it is not registered.
func nameOr(name string, id int32) string {
	if name != "" {
		return name
	}
	return "consumer " + strconv.Itoa(int(id))
}

// firstOf returns the first text, or "" if there is none.
func firstOf(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return texts[0]
}

func uuidText(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// namedTime is a timestamp with its text label and JSON key.
type namedTime struct {
	label, column string
	time          time.Time
}

// content holds the headers and payload of a message. A payload is encoded if the application's codec has
// transformed it, for example encrypted it. The command has no codec, so it shows only the size and the key id.
type content struct {
	headers handler.Headers
	payload []byte
	encoded bool
	keyID   string
}

func (c content) print(w io.Writer) { c.printAt(w, ".payload") }

// printAt prints the headers and the payload. jsonPath locates the payload in the output of -json, to which
// the text refers if it cuts a long payload.
func (c content) printAt(w io.Writer, jsonPath string) {
	if len(c.headers) > 0 {
		fmt.Fprint(w, "\nheaders\n")
		for _, h := range c.headers {
			value := "(no value)"
			if h.Value != nil {
				value = output.OneLine(string(h.Value), output.LineWidth)
			}
			fmt.Fprintf(w, "  %s: %s\n", output.OneLine(h.Name, output.LineWidth), value)
		}
	}
	switch {
	case c.encoded:
		fmt.Fprintf(w, "\npayload is encoded: %d bytes under key id %q\n", len(c.payload), c.keyID)
	case c.payload == nil:
		fmt.Fprint(w, "\nno payload (a tombstone)\n")
	case len(c.payload) == 0:
		fmt.Fprint(w, "\nempty payload\n")
	default:
		fmt.Fprintf(w, "\npayload, %d bytes\n%s", len(c.payload), output.Body(c.payload, jsonPath))
	}
}

// put adds the content to a JSON object.
func (c content) put(o output.Object) {
	if c.encoded {
		o["payload_encoded"] = output.Object{"key_id": c.keyID, "bytes": len(c.payload)}
	} else {
		o.Put("payload", c.payload)
	}
	headers := make([]output.Object, 0, len(c.headers))
	for _, h := range c.headers {
		header := output.Object{}
		header.Put("name", []byte(h.Name))
		header.Put("value", h.Value)
		if h.Tag != 0 { // the AMQP type of the value, or the mark of a header that Semel has added
			header["tag"] = string(rune(h.Tag))
		}
		headers = append(headers, header)
	}
	o["headers"] = headers
}
