package provider_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	simulator "github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/provider"
)

// The response has a secret that the result type lacks. No table holds it, although the message has become a dead letter.
func TestCall_StoresOnlyTheResult(t *testing.T) {
	t.Parallel()

	for _, status := range []int{http.StatusOK, http.StatusPaymentRequired} {
		b := setup(t, reply{status: status, body: `{"client_secret":"s3cret","id":"pay_1","status":"declined"}`})
		call := charge[payment]()
		call.Declines, call.Then = []int{http.StatusPaymentRequired}, failing[payment]

		require.Equal(t, handler.Dead, b.process(t, call.At(b.provider(t, withKeys())).Func()))

		require.Equal(t, declinedJSON, string(b.call(t).Result))
		require.Zero(t, b.Count(t, `SELECT count(*) FROM (SELECT c::text FROM calls c UNION ALL SELECT d::text FROM dead_letters d) AS rows (text)
			WHERE text LIKE '%s3cret%' OR text LIKE '%' || encode('s3cret', 'hex') || '%'`))
	}
}

// requireSameInRetry lets the first attempt of a call fail in Then. It requires that both attempts get want.
func requireSameInRetry[R any](t *testing.T, call provider.Call[bill, R], response string, want R) {
	t.Helper()
	b := setup(t, ok(response))
	var got []R
	call.Then = func(_ context.Context, _ pgx.Tx, _ bill, result R, _ *handler.Message) error {
		got = append(got, result)
		if len(got) == 1 {
			return errLater
		}
		return nil
	}

	require.Equal(t, handler.Processed, b.process(t, call.At(b.provider(t, withKeys())).Func()))

	require.Equal(t, []R{want, want}, got)
	require.LessOrEqual(t, len(b.requests()), 1)
}

// Then gets the same value in the attempt that has made the call, and in the one that loads the stored result.
func TestCall_ResultIsTheSameInARetry(t *testing.T) {
	t.Parallel()

	type (
		hidden struct {
			ID     string
			Secret string `json:"-"`
		}
		sparse struct {
			Cents int `json:"cents,omitempty"`
		}
		large struct {
			Cents big.Int
			At    time.Time
		}
	)
	requireSameInRetry(t, charge[*payment](), paidJSON, &payment{"pay_1", "paid"})
	requireSameInRetry(t, charge[[]payment](), "["+paidJSON+"]", []payment{{"pay_1", "paid"}})
	requireSameInRetry(t, charge[sparse](), `{"cents":0}`, sparse{})
	requireSameInRetry(t, charge[large](), `{"cents":7,"at":"2027-01-02T00:00:00Z"}`, large{*big.NewInt(7), time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)})
	requireSameInRetry(t, charge[[]byte](), "%PDF-1.7", []byte("%PDF-1.7"))
	requireSameInRetry(t, sending(hidden{ID: "pay_1", Secret: "s3cret"}), "", hidden{ID: "pay_1"})
	requireSameInRetry(t, sending(payment{"pay_1", "declined"}), "", payment{"pay_1", "declined"})
	requireSameInRetry(t, sending("pay_1"), "", "pay_1")
	requireSameInRetry(t, sending([]byte("sent")), "", []byte("sent"))
}

// unwrapped reads its id from an envelope, but does not write that envelope.
type unwrapped struct{ ID string }

func (u *unwrapped) UnmarshalJSON(text []byte) error {
	var envelope struct{ Data struct{ ID string } }
	err := json.Unmarshal(text, &envelope)
	u.ID = envelope.Data.ID
	return err
}

// flagged marks a decline in a field that the ledger does not store, so Then would take it for a payment.
type flagged struct {
	ID        string
	IsRefused bool `json:"-"`
}

func (f flagged) Declined() bool { return f.IsRefused }

// The provider has done the work, but a retry could not load the result. Then never gets a damaged value, and the
// call is not made again.
func TestCall_ResultCannotBeStored(t *testing.T) {
	t.Parallel()

	for name, at := range map[string]func(*provider.Provider) provider.Handler[bill]{
		"OneWayUnmarshaler": charge[unwrapped]().At,
		"UnstoredDecline":   sending(flagged{ID: "pay_1", IsRefused: true}).At,
		"NilPointer":        sending[*checkedPayment](nil).At,
		"NotANumber":        sending(math.NaN()).At,
		"Invalid":           sending(checkedPayment{Status: "paid"}).At,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, ok(`{"data":{"id":"pay_1"}}`))

			b.process(t, at(b.provider(t, withKeys())).Func())

			require.Equal(t, callUnknown, b.ending(t))
			require.Equal(t, 1, b.Count(t, `SELECT attempts FROM calls`))
		})
	}
}

// A deploy changes the result type while a result is stored. A type that does not fit makes a dead letter, which the
// old type can still finish. The call is never repeated.
func TestCall_ResultTypeChanges(t *testing.T) {
	t.Parallel()

	type (
		added   struct{ ID, Status, Receipt string }
		removed struct{ ID string }
		renamed struct{ ID, State string }
		retyped struct{ ID int }
	)
	tests := []struct {
		name string
		at   func(*provider.Provider) provider.Handler[bill]
		want string
	}{
		{name: "Added", at: charge[added]().At, want: "{pay_1 paid }"},
		{name: "Removed", at: charge[removed]().At, want: "{pay_1}"},
		{name: "Ignored", at: charge[struct{}]().At, want: "{}"},
		{name: "Renamed", at: charge[renamed]().At},
		{name: "Retyped", at: charge[retyped]().At},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, paid)
			p := b.provider(t, withKeys())
			b.process(t, provider.Call[bill, payment]{Request: postBill, Then: failing[payment]}.At(p).Func())

			if tt.want != "" {
				b.replay(t, tt.at(p).Func(), handler.Processed)
				require.Equal(t, tt.want, b.ending(t))
			} else {
				b.replay(t, tt.at(p).Func(), handler.Dead)
				require.Contains(t, b.lastError(t), "is done and is not repeated, but its stored result does not fit")
				b.replay(t, charge[payment]().At(p).Func(), handler.Processed)
			}
			require.Len(t, b.requests(), 1)
		})
	}
}

// An operator sees the response that did not fit, and the form of the result. After a missing and a wrong result,
// the operator can still enter the right one.
func TestCall_OperatorEntersTheResult(t *testing.T) {
	t.Parallel()
	b := setup(t, ok(`{"reference":"pay_1"}`))
	h := charge[payment]().At(b.provider(t, withKeys())).Func()
	const form = `-result FILE with the JSON of provider_test.payment, in the form {"id":"","status":""}`

	b.process(t, h)

	require.Contains(t, b.lastError(t), "the response has status 200, but does not fit the result type")
	require.Contains(t, b.lastError(t), form)
	require.NotContains(t, b.lastError(t), "pay_1")
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE error_body = '{"reference":"pay_1"}'`))
	for _, wrong := range [][]byte{nil, []byte("pay_1"), []byte("{}"), []byte(`{"id":"pay_1","state":"paid"}`)} {
		b.resolve(t, wrong)
		b.replay(t, h, handler.Dead)
		require.Contains(t, b.lastError(t), form)
	}
	b.resolve(t, []byte(paidJSON))
	b.replay(t, h, handler.Processed)
	require.Equal(t, paidEffect, b.ending(t))
	require.Len(t, b.requests(), 1)
}

// validBill is the payload of an untyped call, which needs a Validate method.
type validBill bill

func (validBill) Validate() error { return nil }

// untyped returns a handler that sends body as a program without package provider does, and stores the whole response.
func untyped[R any](t *testing.T, b *testBundle, pool *pgxpool.Pool, url, body string, then func(context.Context, pgx.Tx, bill, R, *handler.Message) error) handler.Func {
	t.Helper()
	ledger, err := calls.New(pool, b.ledgerConfig())
	require.NoError(t, err)
	client := httpbreaker.New(httpbreaker.Config{}).Client()
	send := func(ctx context.Context, key string, _ validBill) ([]byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
		if err != nil {
			return nil, err
		}
		req.Header.Set("Idempotency-Key", key)
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		if err := httpbreaker.Check(resp); err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		var response json.RawMessage
		err = json.NewDecoder(resp.Body).Decode(&response)
		return response, err
	}
	step := calls.Step(ledger, "invoice", send, withKeys().Calls)
	return handler.Prepared(step, func(ctx context.Context, tx pgx.Tx, value validBill, stored []byte, msg *handler.Message) error {
		var result R
		if err := json.Unmarshal(stored, &result); err != nil {
			return err
		}
		return then(ctx, tx, bill(value), result, msg)
	})
}

// A program moves from calls.Step to a Call, or back, while a call has no response or has a stored result.
// The simulator, which refuses another body under a used key, makes one invoice.
func TestCall_ContinuesAStep(t *testing.T) {
	t.Parallel()

	// The response has a key that this type lacks, and lacks its optional field.
	type receipt struct {
		ID   string `json:"id"`
		Note string `json:"note"`
	}
	type thenFunc = func(context.Context, pgx.Tx, bill, receipt, *handler.Message) error
	for _, startsTyped := range []bool{false, true} {
		for _, losesResponse := range []bool{false, true} {
			t.Run(fmt.Sprintf("StartsTyped=%t,LosesResponse=%t", startsTyped, losesResponse), func(t *testing.T) {
				t.Parallel()
				b := setup(t)
				bank, err := simulator.New(filepath.Join(t.TempDir(), "ledger"), simulator.Config{})
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, bank.Close()) })
				cfg := withKeys()
				cfg.URL = serve(t, bank).URL
				build := func(isTyped bool, then thenFunc) handler.Func {
					if !isTyped {
						return untyped(t, b, b.Pool, cfg.URL+"/keyed/invoices", `{"number":"INV-1","amount":100}`, then)
					}
					return provider.Call[bill, receipt]{Step: "invoice", Then: then, Request: func(b bill) provider.Request {
						return provider.Request{Path: "/keyed/invoices", Body: simulator.Invoice{Number: b.Invoice, Amount: int(b.Cents)}}
					}}.At(b.provider(t, cfg)).Func()
				}
				wantCalls := 1
				if losesResponse {
					b.crash(t, build(startsTyped, record[receipt]))
					wantCalls = 2
				} else {
					b.process(t, build(startsTyped, failing[receipt]))
				}

				b.replay(t, build(!startsTyped, record[receipt]), handler.Processed)

				require.Regexp(t, `^\{\S+ \}$`, b.ending(t))
				require.Equal(t, 1, bank.Counts().Effects)
				require.Equal(t, wantCalls, bank.Counts().Calls)
			})
		}
	}
}

// The default step and the key that follows from it are stored, so no release may change them.
func TestCall_DefaultStepIsStable(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)

	b.process(t, charge[payment]().At(b.provider(t, withKeys())).Func())

	require.Equal(t, "call", b.call(t).Step)
	require.Equal(t, []string{"90d93784-d7f5-8f2c-bbd0-75733eb1c839"}, b.keys())
}

// A typed call sends as many statements as the same call through calls.Step.
func TestCall_SendsNoFurtherStatements(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	b.keepsDeadline.Store(true)
	var statements atomic.Int64
	config := b.Pool.Config()
	note := func(pgtest.Statement) { statements.Add(1) }
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: note, AfterBatchQuery: note}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	count := func(consumer string, h handler.Func) (least int64) {
		in := b.InboxOn(t, pool, consumer, h, inbox.Config{})
		least = math.MaxInt64
		for i := range 3 { // the inbox's own chores can add statements to one message
			statements.Store(0)
			inboxkit.RequireOutcome(t, in, message(fmt.Sprint("m", i)), handler.Processed)
			least = min(least, statements.Load())
		}
		return least
	}
	cfg := withKeys()
	cfg.URL, cfg.Ledger = b.server.URL, b.ledgerConfig()
	p, err := provider.New(pool, cfg)
	require.NoError(t, err)

	ofStep := count("untyped", untyped(t, b, pool, b.server.URL, billJSON, record[payment]))
	ofCall := count("typed", charge[payment]().At(p).Func())

	require.Positive(t, ofStep)
	require.Equal(t, ofStep, ofCall)
}
