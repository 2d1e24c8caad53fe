package inbox_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

type booking struct {
	Account string `json:"account_id"`
	Cents   int
	Secret  string `json:"-"`
}

// selfDecoding may read any key.
type selfDecoding struct{ Cents int }

func (*selfDecoding) UnmarshalJSON([]byte) error { return nil }

func decodes[T any]() handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, _ T, msg *handler.Message) error { return effect(ctx, tx, msg) })
}

// Kafka Connect's envelope booked 0 cents on an empty account, and a name in Windows-1252 was stored damaged,
// both without a word. The handler still runs, and the consumer logs each cause once for each Go type.
func TestJSON_PayloadIsNotUnderstood(t *testing.T) {
	t.Parallel()

	const connect, latin = `{"schema":{},"payload":"Müller"}`, "{\"account_id\":\"M\xfcller\"}"
	queued := handler.QueuedJSON(func(context.Context, *pgx.Batch, booking, *handler.Message) error { return nil })
	twoRoutes := handler.Mux(map[string]handler.Func{"0": decodes[booking](), "1": decodes[booking]()}, nil)
	tests := []struct {
		name           string
		h              handler.Func
		payloads       []string
		noKey, notUTF8 int
	}{
		{name: "Connect", h: decodes[booking](), payloads: []string{connect, connect}, noKey: 1},
		{name: "TwoRoutes", h: twoRoutes, payloads: []string{connect, connect}, noKey: 1},
		{name: "Queued", h: queued, payloads: []string{connect, latin}, noKey: 1, notUTF8: 1},
		{name: "PointerAfterNoKeys", h: decodes[*booking](), payloads: []string{`{}`, `null`, connect}, noKey: 1},
		{name: "KeysThatAreNotRead", h: decodes[booking](), payloads: []string{`{"account":"a","secret":"b","-":1}`}, noKey: 1},
		{name: "Windows1252", h: decodes[booking](), payloads: []string{`{"cents":1}`, latin, latin}, notUTF8: 1},
		{name: "Windows1252InAMap", h: decodes[map[string]any](), payloads: []string{connect, latin}, notUTF8: 1},
		{name: "NoKeys", h: decodes[booking](), payloads: []string{`{}`, "\ufeff{ }", `null`}},
		{name: "ZeroValues", h: decodes[booking](), payloads: []string{`{"other":1,"CENTS":0}`, connect}},
		{name: "Embedded", h: decodes[struct{ booking }](), payloads: []string{`{"account_id":""}`}},
		{name: "FittedBefore", h: twoRoutes, payloads: []string{`{"account_id":"Müller"}`, connect}},
		{name: "EmptyStruct", h: decodes[struct{}](), payloads: []string{connect, latin}},
		{name: "DecodesItself", h: decodes[selfDecoding](), payloads: []string{connect}},
		{name: "Raw", h: decodes[json.RawMessage](), payloads: []string{connect, latin}},
	}
	b := setup(t)
	for _, tt := range tests {
		var log testkit.Log
		in := b.Inbox(t, tt.h, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
		for i, payload := range tt.payloads {
			requireOutcome(t, in, &handler.Message{ID: fmt.Sprint(tt.name, i), Type: fmt.Sprint(i), Payload: []byte(payload)}, handler.Processed)
		}

		require.Len(t, log.Lines("no key of the payload fits", "consumer=shipping", "inbox_test.booking", "message_id="+tt.name), tt.noKey, tt.name)
		require.Len(t, log.Lines("payload is not UTF-8"), tt.notUTF8, tt.name)
		require.Len(t, log.Lines("go_type="), tt.noKey+tt.notUTF8, tt.name)
		require.NotContains(t, log.String(), "ller", "the log shows no payload")
	}
}

// A Kafka record has no id header. The warning names its position, so that an operator can find it.
func TestJSON_WarningForAMessageWithoutID(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	in := setup(t).Inbox(t, decodes[booking](), inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	msg := &handler.Message{Payload: []byte(`{"schema":{}}`), Origin: handler.Origin{Transport: "kafka", Position: "orders/0/7"}}

	requireOutcome(t, in, msg, handler.Processed)

	require.Len(t, log.Lines("no key of the payload fits", "position=orders/0/7"), 1)
}
