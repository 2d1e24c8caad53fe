package manual_test

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

const paidOrder = `{"orderId":7}`

// kafkaRecord returns a record as a source delivers it. Each header has the form name=value.
func kafkaRecord(offset int, headers ...string) *handler.Message {
	msg := &handler.Message{Payload: []byte(paidOrder), Origin: handler.Origin{Transport: "kafka", Position: "t/0/" + strconv.Itoa(offset)}}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, "=")
		msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
	}
	msg.ReadHeaders()
	return msg
}

func TestOtherFrameworks(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, route string
		id          func(*handler.Message) (string, error)
		middleware  handler.Middleware
		message     func(offset int, id string) *handler.Message
	}{
		{
			name: "MassTransit", route: "urn:message:Shop:OrderPaid", middleware: manual.MassTransit,
			message: func(_ int, id string) *handler.Message {
				return &handler.Message{
					ID: id, ContentType: "application/vnd.masstransit+json",
					Payload: []byte(`{"messageType":["urn:message:Shop:OrderPaid","urn:message:Shop:IEvent"],"message":` + paidOrder + `}`),
				}
			},
		},
		{
			name: "NServiceBus", route: "Shop.OrderPaid",
			id: manual.IDFromHeaders("NServiceBus.MessageId"), middleware: manual.TypeFromHeader("NServiceBus.EnclosedMessageTypes"),
			message: func(offset int, id string) *handler.Message {
				return kafkaRecord(offset, "NServiceBus.MessageId="+id, "NServiceBus.EnclosedMessageTypes=Shop.OrderPaid, Shop, Version=1.0.0.0;Shop.IEvent, Shop")
			},
		},
		{
			name: "CAP", route: "order.paid", id: manual.IDFromHeaders("cap-msg-id"), middleware: manual.TypeFromHeader("cap-msg-name"),
			message: func(offset int, id string) *handler.Message {
				return kafkaRecord(offset, "cap-msg-id="+id, "cap-msg-name=order.paid")
			},
		},
		{
			name: "Spring", route: "com.example.OrderPaid", middleware: manual.TypeFromHeader("__TypeId__"),
			message: func(offset int, id string) *handler.Message {
				return kafkaRecord(offset, "message-id="+id, "spring_json_header_types={}", "__TypeId__=com.example.OrderPaid")
			},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var payloads []string
			routes := map[string]handler.Func{tt.route: func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				payloads = append(payloads, string(msg.Payload))
				return nil
			}}
			in := inboxkit.Setup(t).Inbox(t, tt.middleware(handler.Mux(routes, nil)), inbox.Config{ID: tt.id})

			var outcomes []handler.Outcome
			for _, msg := range []*handler.Message{tt.message(0, "1"), tt.message(1, "1"), tt.message(2, "2"), kafkaRecord(3)} {
				outcomes = append(outcomes, inboxkit.ProcessAll(t, in, msg)...)
			}

			require.Equal(t, []handler.Outcome{handler.Processed, handler.Duplicate, handler.Processed, handler.Dead}, outcomes)
			require.Equal(t, []string{paidOrder, paidOrder}, payloads)
		})
	}
}

// A team finds the dead letter of a second line, and chooses the last id as the manual says.
// The replay and further lines take effect, and a copy of the replayed line does not.
func TestIDFromHeaders_ChoosesTheLastValue(t *testing.T) {
	t.Parallel()

	b := inboxkit.Setup(t)
	line := func(n int) *handler.Message {
		return kafkaRecord(n, "ce_specversion=1.0", "ce_type=paid", "ce_source=/shop", "ce_id=order-1", "ce_id=line-"+strconv.Itoa(n))
	}
	before := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	inboxkit.ProcessAll(t, before, line(1))
	require.Equal(t, []handler.Outcome{handler.Dead}, inboxkit.ProcessAll(t, before, line(2)))

	in := b.Inbox(t, inboxkit.Effect, inbox.Config{ID: manual.IDFromHeaders("ce_source", "ce_id")})
	_, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)

	require.Equal(t, []handler.Outcome{handler.Duplicate, handler.Processed}, inboxkit.ProcessAll(t, in, line(2), line(3)))
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
}

// The manual's options gave ten records without an id one invoice. Each gets its own,
// and so does each record whose header "id" names a customer.
func TestByInvoiceNumber(t *testing.T) {
	t.Parallel()

	b, invoices := inboxkit.Setup(t), map[string]bool{}
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	options := manual.ByInvoiceNumber(func(_ context.Context, number string) ([]byte, bool, error) { return nil, invoices[number], nil })
	prepare := func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "invoice", func(_ context.Context, number string) ([]byte, error) {
			invoices[number] = true
			return nil, nil
		}, options)
		return err
	}
	byPosition := b.Inbox(t, inboxkit.Effect, inbox.Config{Prepare: prepare})
	byOrder := b.Inbox(t, inboxkit.Effect, inbox.Config{Prepare: prepare, ID: manual.IDFromHeaders("order")})

	for n := range 10 {
		inboxkit.ProcessAll(t, byPosition, kafkaRecord(n))
		inboxkit.ProcessAll(t, byOrder, kafkaRecord(n, "id=customer-1", "order="+strconv.Itoa(n)))
	}

	require.Len(t, invoices, 20)
}
