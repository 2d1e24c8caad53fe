package outbox_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A message has an oversized or malformed trace context, and its handler
// writes an event. The event inherits only the valid part, within the limits of W3C.
func TestWrite_TraceFromOutside(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		ids    = "-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
		parent = "traceparent:00" + ids
		state  = "|tracestate:"
	)
	entry := func(key string, size int) string { return key + "=" + strings.Repeat("x", size-2) }
	huge, full := entry("h", 100_000), entry("a", 255)+","+entry("b", 256)
	four := strings.Join([]string{entry("a", 120), entry("b", 120), entry("c", 120), entry("d", 120)}, ",")
	span, other := strings.Replace(parent, "00f0", "11f0", 1), strings.Replace(parent, "4bf9", "5bf9", 1)
	tests := []struct{ name, received, given, want string }{
		{"AtLimit", parent + state + full, "", parent + state + full},
		{"HugeState", parent + state + huge, "", parent},
		{"LongEntriesFirst", parent + state + entry("l", 200) + "," + four, "", parent + state + four},
		{"ThenLastEntries", parent + state + four + "," + entry("e", 120), "", parent + state + four},
		{"MalformedEntries", parent + state + "a=1,b=\r\n,c", "", parent + state + "a=1"},
		{"SplitState", parent + state + "a=1|TraceState:b=2", "", parent + state + "a=1,b=2"},
		{"StateAlone", "tracestate:a=1", "", ""},
		{"Garbage", "traceparent:" + huge + state + "a=1", "", ""},
		{"ZeroSpan", strings.Replace(parent, "00f067aa0ba902b7", "0000000000000000", 1), "", ""},
		{"ForbiddenVersion", "traceparent:ff" + ids, "", ""},
		{"Suffix", parent + "-x", "", ""},
		{"FutureVersion", "traceparent:01" + ids + "-x", "", "traceparent:01" + ids + "-x"},
		{"HugeFutureVersion", "traceparent:01" + ids + "-" + huge, "", ""},
		{"CopiedByHandler", parent + state + huge, parent + state + huge, parent},
		{"OwnSpan", parent + state + "a=1", span, span + state + "a=1"},
		{"OwnTrace", parent + state + "a=1", other, other},
	}
	headers := func(text string) (h handler.Headers) {
		for field := range strings.SplitSeq(text, "|") {
			if name, value, ok := strings.Cut(field, ":"); ok {
				h = append(h, handler.Header{Name: name, Value: []byte(value)})
			}
		}
		return h
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			ctx := handler.WithCause(t.Context(), &handler.Cause{Message: &handler.Message{ID: "m", Headers: headers(tt.received)}})
			event := order(tt.name, 1)
			event.Headers = headers(tt.given)

			require.NoError(t, pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error { return b.writer.Write(ctx, tx, event) }))

			require.Equal(t, tt.want, query[string](t, b, `SELECT coalesce(string_agg(h.name || ':' || encode(h.value, 'escape'), '|'), '')
				FROM semel.outbox, unnest(header_names, header_values) AS h (name, value) WHERE aggregateid = $1`, tt.name))
			require.Equal(t, headers(tt.given), event.Headers, "the caller's event is unchanged")
		})
	}
}

func TestWrite_TraceOfAttempt(t *testing.T) {
	t.Parallel()

	const received = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	span := strings.Replace(received, "00f0", "11f0", 1)
	tests := []struct{ name, ofAttempt, want string }{
		{"Valid", span, span},
		{"Invalid", "garbage", received},
	}
	parent := func(value string) handler.Headers {
		return handler.Headers{{Name: handler.HeaderTraceparent, Value: []byte(value)}}
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			ctx := handler.WithCause(t.Context(), &handler.Cause{Message: &handler.Message{ID: "m", Headers: parent(received)}, Trace: parent(tt.ofAttempt)})

			require.NoError(t, pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error { return b.writer.Write(ctx, tx, order(tt.name, 1)) }))

			require.Equal(t, []string{tt.want}, query[[]string](t, b,
				`SELECT ARRAY(SELECT encode(v, 'escape') FROM unnest(header_values) AS v) FROM semel.outbox WHERE aggregateid = $1`, tt.name))
		})
	}
}
