package jobs_test

import (
	"context"
	"encoding/json"
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/typed"
	"github.com/semel-go/semel/jobs"
)

type line struct {
	Item  string `json:"item"`
	Cents int    `json:"unit_cents"`
}

type order struct {
	ID      string          `json:"id"`
	Lines   []line          `json:"lines"`
	ByShop  map[string]line `json:"by_shop"`
	Gift    *line           `json:"gift"`
	Account string          `json:"-"`
}

// A stored job differs from today's type. It runs if only a field was added or removed, and otherwise fails
// like a job of an unknown kind.
func TestPayload_Changed(t *testing.T) {
	t.Parallel()

	const rest = `"lines": null, "by_shop": null, "gift": null`
	tests := []struct {
		name    string
		payload string
		want    error
	}{
		{name: "Same", payload: `{"id": "7", "lines": [{"item": "a", "unit_cents": 1}], "by_shop": {"x": {"item": "b", "unit_cents": 2}}, "gift": null}`},
		{name: "OtherOrder", payload: `{` + rest + `, "old": 1, "id": "7"}`},
		{name: "OtherCase", payload: `{"ID": "7", "old": 1, ` + rest + `}`},
		{name: "AddedField", payload: `{"id": "7", "lines": [{"item": "a"}]}`},
		{name: "RemovedField", payload: `{"id": "7", "secret": {"a": [1]}, ` + rest + `}`},
		{name: "Renamed", payload: `{"secret": "7", ` + rest + `}`, want: handler.ErrUnknownType},
		{name: "AllRenamed", payload: `{"secret": "7"}`, want: handler.ErrUnknownType},
		{name: "Respelt", payload: `{"id": "7", "lines": null, "byShop": null, "gift": null}`, want: handler.ErrUnknownType},
		{name: "RenamedInList", payload: `{"id": "7", "lines": [{"item": "a", "secret": 1}], "by_shop": null, "gift": null}`, want: handler.ErrUnknownType},
		{name: "RenamedInMap", payload: `{"id": "7", "lines": [], "by_shop": {"x": {"item": "a", "secret": 1}}, "gift": null}`, want: handler.ErrUnknownType},
		{name: "MovedIntoStruct", payload: `{"id": "7", "unit_cents": 1, "lines": [], "by_shop": {}, "gift": {"item": "a"}}`, want: handler.ErrUnknownType},
		{name: "OtherType", payload: `{"id": 7, "lines": {}, "by_shop": [], "gift": 1}`, want: handler.ErrUndecodable},
		{name: "Null", payload: `null`, want: handler.ErrUndecodable},
		{name: "NotUTF8", payload: "{\"id\": \"\xff\"}", want: handler.ErrUndecodable},
		{name: "NotJSON", payload: `{"secret": `, want: handler.ErrUndecodable},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q := jobs.NewQueue("orders", inbox.Config{})
			ship := jobs.Define(q, "ship", jobs.Spec[order]{ID: func(o order) string { return o.ID }})
			var got order
			plain := q.Consumer(ship.Handle(func(_ context.Context, _ pgx.Tx, o order, _ *handler.Message) error {
				got = o
				return nil
			}))
			calling := q.Consumer(ship.Run(typed.NewHandler(func(context.Context, order, *handler.Message) (handler.Func, error) { return nil, nil })))
			msg := &handler.Message{Type: "ship", Payload: []byte(tt.payload)}

			err := plain.Handler(t.Context(), nil, msg)

			if tt.want == nil {
				require.NoError(t, err)
				require.Equal(t, "7", got.ID)
				return
			}
			require.ErrorIs(t, err, tt.want)
			require.True(t, handler.IsPermanent(err))
			require.NotContains(t, err.Error(), "secret")
			require.Zero(t, got)
			require.ErrorIs(t, calling.Handler(t.Context(), nil, msg), tt.want)
		})
	}
}

// During a rolling deploy, an old process meets a job of a new kind, and one with a renamed field. It leaves both
// in the inbox, and a new process runs them with their amounts.
func TestPayload_RollingDeploy(t *testing.T) {
	t.Parallel()

	b := setup(t)
	type newBill struct {
		Invoice string `json:"invoice"`
		Cents   int    `json:"amount"`
	}
	queue, spec := b.newQueue(inbox.Config{}), jobs.Spec[newBill]{ID: func(b newBill) string { return b.Invoice }}
	charge, refund := jobs.Define(queue, "charge", spec), jobs.Define(queue, "refund", spec)
	commit(t, b, charge.Add, newBill{"7", 100})
	commit(t, b, refund.Add, newBill{"7", 40})

	stopOld := b.works(t, b.queue.Consumer(b.charge.Handle(book)))
	testkit.Await(t, "both jobs to wait", func() bool {
		return b.Count(t, `SELECT count(*) FROM stored WHERE state = 'delayed' AND attempts = 0`) == 2
	})
	stopOld()
	require.Empty(t, b.booked(t))

	bookNew := func(ctx context.Context, tx pgx.Tx, value newBill, msg *handler.Message) error {
		return book(ctx, tx, bill(value), msg)
	}
	b.drain(t, queue.Consumer(charge.Handle(bookNew), refund.Handle(bookNew)))
	require.Equal(t, []string{"charge:7=100", "refund:7=40"}, b.booked(t))
}

// No process can read a job with a renamed field. After the time for retries it becomes a dead letter with its payload.
func TestPayload_RenamedForGood(t *testing.T) {
	t.Parallel()

	b := setup(t)
	const payload = `{"invoice": "7", "amount": 100}`
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "charge:7", Type: "charge", Payload: []byte(payload)}))
	consumer := b.queue.Consumer(b.charge.Handle(book))
	stop := b.works(t, consumer)
	testkit.Await(t, "the job to wait", func() bool { return b.Count(t, `SELECT count(*) FROM stored WHERE state = 'delayed'`) == 1 })
	stop()

	b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '25 hours'`)
	b.drain(t, consumer)

	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, dlq.UnknownType, letters[0].Reason)
	require.JSONEq(t, payload, string(letters[0].Message.Payload))
	require.Contains(t, letters[0].Errors[0], `lacks the key "cents"`)
}

// Values that encoding/json would change are refused when the job is added. Values that resemble them arrive whole.
func TestPayload_RoundTrip(t *testing.T) {
	t.Parallel()

	type transfer struct {
		Sum     big.Int // its marshaler has a pointer receiver
		At      time.Time
		Notes   map[string][]*string
		Raw     json.RawMessage
		Bytes   []byte
		Ignored string `json:"-"`
	}
	b := setup(t)
	queue := b.newQueue(inbox.Config{})
	send := jobs.Define(queue, "send", jobs.Spec[transfer]{ID: func(transfer) string { return "1" }})
	want := transfer{
		Sum: *big.NewInt(1 << 62), At: time.Date(2030, 1, 2, 3, 4, 5, 6, time.UTC), Notes: map[string][]*string{"a": {new("\ufffd"), nil}},
		Raw: json.RawMessage(`"\ufffd"`), Bytes: []byte{0xff}, Ignored: "\xff",
	}
	for _, notes := range []map[string][]*string{{"a": {new("M\xfcller")}}, {"M\xfcller": nil}} {
		_, err := send.Add(t.Context(), nil, transfer{Notes: notes})
		require.ErrorContains(t, err, "not UTF-8")
	}

	commit(t, b, send.Add, want)
	var got transfer
	b.drain(t, queue.Consumer(send.Handle(func(_ context.Context, _ pgx.Tx, value transfer, _ *handler.Message) error {
		got = value
		return nil
	})))

	want.Ignored = ""
	require.Equal(t, want, got)
}

// euros reads a webhook's 12.50 as 1250 cents, but has no marshaler that writes 12.50 again.
type euros int64

func (e *euros) UnmarshalJSON(text []byte) error {
	amount, err := strconv.ParseFloat(string(text), 64)
	*e = euros(math.Round(amount * 100))
	return err
}

// enveloped reads its id from a webhook's envelope, but does not write that envelope.
type enveloped struct{ ID string }

func (e *enveloped) UnmarshalJSON(text []byte) error {
	var envelope struct{ Data struct{ ID string } }
	err := json.Unmarshal(text, &envelope)
	e.ID = envelope.Data.ID
	return err
}

// lenient accepts a number with or without quotes, so it also reads its own JSON.
type lenient int64

func (l *lenient) UnmarshalJSON(text []byte) error {
	n, err := strconv.ParseInt(strings.Trim(string(text), `"`), 10, 64)
	*l = lenient(n)
	return err
}

// A payload reuses a webhook's type, which has only an unmarshaler. Add refuses a value that the handler would get
// as zero or as another amount, and accepts one that arrives unchanged.
func TestPayload_UnmarshalerAlone(t *testing.T) {
	t.Parallel()

	type refund struct {
		Amounts []euros
		Event   *enveloped
		Count   lenient
	}
	b := setup(t)
	queue := b.newQueue(inbox.Config{})
	send := jobs.Define(queue, "refund", jobs.Spec[refund]{ID: func(refund) string { return "1" }})

	for _, changed := range []refund{{Amounts: []euros{1250}}, {Event: &enveloped{ID: "evt_1"}}} {
		tx := b.begin(t, pgx.ReadCommitted)
		_, err := send.Add(t.Context(), tx, changed)
		require.ErrorContains(t, err, "needs a matching marshaler")
		require.NoError(t, tx.Rollback(t.Context()))
	}
	require.True(t, commit(t, b, send.Add, refund{Count: 3}))
}
