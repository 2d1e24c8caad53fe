package systemtest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/internal/testkit/services"
)

// providerRole makes the test binary a provider. Its arguments are the provider's flags.
const providerRole child.Role[[]string] = "provider"

func providerMain(ctx context.Context, flags []string) error {
	return provider.Main(ctx, flags, os.Stdin, os.Stdout, os.Stderr)
}

// Late work finishes after the timeout, within the grace period.
const (
	callTimeout = 300 * time.Millisecond
	callLate    = 600 * time.Millisecond
	callGrace   = testkit.ShortTimeout

	// createInvoice is the step of the call.
	createInvoice = "create-invoice"
)

// invoicing is a consumer that makes an invoice for each message at a provider, which
// is another process.
type invoicing struct {
	*testBundle
	*provider.Keeper

	// path locates the provider's ledger.
	path string
}

func setupInvoicing(t *testing.T, flags ...string) *invoicing {
	t.Helper()
	b := &invoicing{testBundle: setupDatabase(t), path: filepath.Join(t.TempDir(), "ledger.jsonl")}
	b.exec(t, `CREATE TABLE receipts (message text NOT NULL, invoice text NOT NULL)`)
	var err error
	b.Keeper, err = provider.Keep(func(addr string) *exec.Cmd {
		return providerRole.Command(context.Background(), append([]string{"-addr", addr, "-ledger", b.path, "-attended"}, flags...))
	})
	require.NoError(t, err)
	t.Cleanup(b.Close)
	return b
}

// work stores msgs and runs the inbox until it is empty.
func (b *invoicing) work(t *testing.T, client *provider.Client, o func(invoice provider.Invoice) calls.Options, msgs []*handler.Message) {
	t.Helper()
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Grace: callGrace, Logger: b.logger()})
	require.NoError(t, err)
	prepare := func(ctx context.Context, msg *handler.Message) error {
		var invoice provider.Invoice
		if err := json.Unmarshal(msg.Payload, &invoice); err != nil {
			return handler.Permanent(err)
		}
		_, err := ledger.Do(ctx, msg, createInvoice, func(ctx context.Context, key string) ([]byte, error) {
			return client.Create(ctx, key, invoice)
		}, o(invoice))
		return err
	}
	record := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		result, err := ledger.Result(ctx, tx, msg, createInvoice)
		var receipt provider.Receipt
		if err == nil {
			err = json.Unmarshal(result, &receipt)
		}
		if err == nil {
			_, err = tx.Exec(ctx, `INSERT INTO receipts (message, invoice) VALUES ($1, $2)`, msg.ID, receipt.ID)
		}
		return err
	}
	in := b.inbox(t, b.Pool, record, inbox.Config{
		Prepare: prepare,
		Retry:   inbox.Retry{Attempts: 50, Delay: 5 * time.Millisecond, MaxDelay: 100 * time.Millisecond},
	})
	_, err = in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	defer func() {
		stop()
		require.NoError(t, <-done)
	}()
	testkit.AwaitCount(t, "stored messages", 0, func() int {
		var n int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM inbox_messages`).Scan(&n))
		return n
	})
}

// receipts returns the recorded invoice ids of each message.
func (b *invoicing) receipts(t *testing.T) map[string][]string {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `SELECT message, invoice FROM receipts`)
	require.NoError(t, err)
	recorded := map[string][]string{}
	var message, invoice string
	_, err = pgx.ForEachRow(rows, []any{&message, &invoice}, func() error {
		recorded[message] = append(recorded[message], invoice)
		return nil
	})
	require.NoError(t, err)
	return recorded
}

// A provider process injects each fault once: it times out after its work,
// resets connections, responds twice, and crashes. A blind retry could create a
// second invoice, and giving up could leave none. The client uses idempotency
// keys, a lookup after an unknown outcome, or a lookup before the call. Despite
// the repeated calls, every message has one invoice and a matching row.
// TestChaos_Calls also kills the clients.
func TestProvider_EveryFaultOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	find := func(c *provider.Client, number string) func(context.Context, calls.Call) ([]byte, calls.Answer, error) {
		return func(ctx context.Context, _ calls.Call) ([]byte, calls.Answer, error) {
			receipt, found, err := c.Find(ctx, number)
			switch {
			case err != nil:
				return nil, calls.Unclear, err
			case found:
				return receipt, calls.Yes, nil
			}
			return nil, calls.No, nil
		}
	}
	tests := []struct {
		name    string
		keyed   bool
		options calls.Options
	}{
		{name: "Keys", keyed: true, options: calls.Options{KeyTTL: time.Hour, Timeout: callTimeout}},
		{name: "Asked", options: calls.Options{Timeout: callTimeout, KeyTTL: calls.NoKeys}},
		{name: "AskedFirst", options: calls.Options{Timeout: callTimeout, KeyTTL: calls.NoKeys, AskFirst: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const n = 20
			var script []string
			for _, fault := range provider.AllFaults() {
				script = append(script, string(fault))
			}
			b := setupInvoicing(t, "-script", strings.Join(script, ","), "-late-by", callLate.String(), "-patience", "1.5s")
			transport := &http.Transport{}
			defer transport.CloseIdleConnections()
			client := &provider.Client{URL: b.URL(), Keyed: tt.keyed, HTTP: &http.Client{Transport: transport}}
			msgs := make([]*handler.Message, n)
			for i := range msgs {
				msgs[i] = &handler.Message{ID: fmt.Sprint("order-", i), Payload: fmt.Appendf(nil, `{"number":"I-%d"}`, i)}
			}

			b.work(t, client, func(invoice provider.Invoice) calls.Options {
				o := tt.options
				if !tt.keyed {
					o.WasItDone = find(client, invoice.Number)
				}
				return o
			}, msgs)
			b.Close() // waits for late work

			entries, err := provider.Read(b.path)
			require.NoError(t, err)
			invoices, faults, called := map[string][]string{}, map[provider.Fault]int{}, 0
			for _, e := range entries {
				switch e.Kind {
				case provider.Called:
					called++
					faults[e.Fault]++
				case provider.Made:
					id := "order-" + strings.TrimPrefix(e.Number, "I-")
					invoices[id] = append(invoices[id], e.ID)
				}
			}
			for _, fault := range provider.AllFaults() {
				require.Equal(t, 1, faults[fault], fault)
			}
			require.Equal(t, 1, b.Deaths())
			require.Len(t, invoices, n)
			for id, made := range invoices {
				require.Len(t, made, 1, "invoices of %s", id)
			}
			require.Greater(t, called, n, "calls")
			require.Equal(t, invoices, b.receipts(t))
			require.Empty(t, b.allLetters(t))
		})
	}
}
