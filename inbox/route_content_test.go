package inbox_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

// No message content prevents a dead letter. A value that is invalid in an
// event moves to a header, or is omitted with a note.
func TestRoute_InvalidEventFields(t *testing.T) {
	t.Parallel()

	long := strings.Repeat("x", 300)
	tests := []struct {
		name    string
		change  func(*handler.Message)
		id      string            // aggregate id; empty means any UUID
		headers map[string]string // expected subset
	}{
		{name: "Key", change: func(m *handler.Message) { m.Key = []byte("k") }, id: "k", headers: map[string]string{dlq.HeaderOriginalKey: "-"}},
		{name: "NoKey", change: func(*handler.Message) {}, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalKey: ""}},
		{
			name: "NoKeyAndLongestID", change: func(m *handler.Message) { m.ID = long[:255] }, id: long[:255],
			headers: map[string]string{dlq.HeaderOriginalID: long[:255]},
		},
		{
			name: "NoKeyAndUnusableID", change: func(m *handler.Message) { m.ID = "\xff\x00" },
			headers: map[string]string{dlq.HeaderOriginalID: "\xff\x00", dlq.HeaderOriginalKey: ""},
		},
		{name: "NoKeyAndNoID", change: func(m *handler.Message) { m.ID = "" }, headers: map[string]string{dlq.HeaderOriginalID: "-"}},
		{name: "BinaryKey", change: func(m *handler.Message) { m.Key = []byte("\xff\x00\x01") }, headers: map[string]string{dlq.HeaderOriginalKey: "\xff\x00\x01"}},
		{name: "BlankKey", change: func(m *handler.Message) { m.Key = []byte("  ") }, headers: map[string]string{dlq.HeaderOriginalKey: "  "}},
		{name: "LongKey", change: func(m *handler.Message) { m.Key = []byte(long) }, headers: map[string]string{dlq.HeaderOriginalKey: long}},
		{name: "NoType", change: func(m *handler.Message) { m.Type = "" }, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalType: ""}},
		{name: "LongType", change: func(m *handler.Message) { m.Type = long }, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalType: long}},
		{
			name: "UnusableFields", change: func(m *handler.Message) {
				m.CorrelationID, m.CausationID, m.Source, m.ContentType, m.OccurredAt = "\xff", long, "\x00", long, time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
			}, id: "evt_1", headers: map[string]string{dlq.HeaderAltered: "-"},
		},
		{
			name: "HeaderNames", change: func(m *handler.Message) {
				m.Headers = handler.Headers{{Name: ""}, {Name: long}, {Name: "\xff"}, {Name: "a\x00"}, {Name: "good", Value: []byte("\xff\x00")}}
			}, id: "evt_1", headers: map[string]string{"good": "\xff\x00", dlq.HeaderAltered: "4 headers left out: their names are empty, no text, or over 255 bytes"},
		},
		{
			name: "Payload", change: func(m *handler.Message) { m.Payload = make([]byte, outbox.MaxPayload+1) }, id: "evt_1",
			headers: map[string]string{dlq.HeaderReason: "too_large", dlq.HeaderAltered: "payload of 16777217 bytes left out: an event holds at most 16777216"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
			msg := message("evt_1")
			tt.change(msg)

			outcome, err := in.Process(t.Context(), msg)

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letter := b.letters(t)[0]
			letter.Message.OccurredAt = msg.OccurredAt // may also be out of the database's range
			require.Equal(t, msg, letter.Message, "the letter is complete")
			events := b.routedEvents(t)
			require.Len(t, events, 1)
			if tt.id == "" {
				require.NoError(t, uuid.Validate(events[0].AggregateID))
			} else {
				require.Equal(t, tt.id, events[0].AggregateID)
			}
			for header, want := range tt.headers {
				require.Equal(t, want, headerOf(events[0], header), header)
			}
			if len(msg.Payload) > outbox.MaxPayload {
				require.Equal(t, []byte{}, events[0].Payload, "no tombstone")
			} else {
				require.Equal(t, msg.Payload, events[0].Payload)
			}
		})
	}
}

// Messages with the same binary key share an aggregate, so they keep their
// order.
func TestRoute_BinaryKeyIsOneAggregate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	for id, key := range map[string]string{"evt_1": "\xff", "evt_2": "\xff", "evt_3": "\xfe"} {
		msg := message(id)
		msg.Key = []byte(key)
		_, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
	}

	aggregates := map[string]string{}
	for _, e := range b.routedEvents(t) {
		aggregates[headerOf(e, dlq.HeaderOriginalID)] = e.AggregateID
	}
	require.Equal(t, aggregates["evt_1"], aggregates["evt_2"])
	require.NotEqual(t, aggregates["evt_1"], aggregates["evt_3"])
}

// If the database rejects only the event, the letter stays complete and the
// event is reduced.
func TestRoute_RefusedInPart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF 'odd' = ANY (NEW.header_names) THEN RAISE 'odd' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
	b.exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	msg := message("evt_1")
	msg.Headers = handler.Headers{{Name: "odd", Value: []byte("x")}}

	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	_, err = in.Replay(t.Context(), b.letters(t)[0].ID)
	require.NoError(t, err)

	letters := b.letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, msg, letters[0].Message, "the letter is complete")
	require.NotContains(t, strings.Join(letters[0].Errors, ""), "odd")
	events := b.routedEvents(t)
	require.Len(t, events, 2)
	for _, e := range events {
		require.Empty(t, e.Payload)
		require.Equal(t, "-", headerOf(e, "odd"))
		require.Equal(t, "evt_1", headerOf(e, dlq.HeaderOriginalID))
		require.Contains(t, headerOf(e, dlq.HeaderAltered), "payload of 8 bytes and 1 headers left out, because the database refused them")
	}
	require.Len(t, b.events.kinds(inbox.DeadLettered), 2)
}

// If the database rejects part of the letter, the event is built from the
// reduced letter.
func TestRoute_LetterRefusedInPart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF 'odd' = ANY (NEW.header_names) THEN RAISE 'odd' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
	b.exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON dead_letters FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	msg := message("evt_1")
	msg.Headers = handler.Headers{{Name: "odd", Value: []byte("x")}}

	_, err := in.Process(t.Context(), msg)
	require.NoError(t, err)

	require.Contains(t, b.letters(t)[0].Errors[0], "stored without its 1 headers")
	events := b.routedEvents(t)
	require.Len(t, events, 1)
	require.Equal(t, msg.Payload, events[0].Payload)
	require.Contains(t, headerOf(events[0], dlq.HeaderError), "stored without its 1 headers")
	require.Contains(t, headerOf(events[0], dlq.HeaderError), "\nno such warehouse")
}

// Process may be called inside another handler. The outer message must not
// become the cause of the event.
func TestRoute_CalledInAHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	outer := &handler.Message{ID: "outer", Headers: handler.Headers{{Name: handler.HeaderTraceparent, Value: []byte("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")}}}
	ctx := handler.WithCause(t.Context(), &handler.Cause{Consumer: "outer", Message: outer})

	_, err := in.Process(ctx, message("evt_1"))
	require.NoError(t, err)

	e := b.routedEvents(t)[0]
	require.Equal(t, []string{"evt_1", "", "", "-"}, []string{e.CorrelationID, e.CausationID, e.Source, headerOf(e, handler.HeaderTraceparent)})
}
