package provider_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/provider"
)

// providerRole makes the test binary a provider. Its arguments are the provider's flags.
const providerRole child.Role[[]string] = "provider"

func providerMain(ctx context.Context, flags []string) error {
	return provider.Main(ctx, flags, os.Stdin, os.Stdout, os.Stderr)
}

func TestMain(m *testing.M) {
	providerRole.Main(providerMain)
	testkit.VerifyTestMain(m)
}

// testBundle is a provider and a client with a short timeout.
type testBundle struct {
	path   string // of the ledger
	url    string
	client *http.Client
	own    *provider.Provider // nil if the provider is a separate process
}

func setup(t *testing.T, c provider.Config) *testBundle {
	t.Helper()
	b := &testBundle{path: filepath.Join(t.TempDir(), "ledger.jsonl")}
	p, err := provider.New(b.path, c)
	require.NoError(t, err)
	server := httptest.NewServer(p)
	b.own, b.url = p, server.URL
	b.withClient(t)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		require.NoError(t, p.Close())
	})
	return b
}

func (b *testBundle) withClient(t *testing.T) {
	t.Helper()
	transport := &http.Transport{}
	b.client = &http.Client{Timeout: time.Minute, Transport: transport}
	t.Cleanup(transport.CloseIdleConnections)
}

// keeper runs a provider in a separate process.
func (b *testBundle) keeper(t *testing.T, flags ...string) *provider.Keeper {
	t.Helper()
	b.path = filepath.Join(t.TempDir(), "ledger.jsonl")
	k, err := provider.Keep(func(addr string) *exec.Cmd {
		cmd := providerRole.Command(context.Background(), append([]string{"-addr", addr, "-ledger", b.path, "-attended"}, flags...))
		cmd.Stderr = os.Stderr
		return cmd
	})
	require.NoError(t, err)
	t.Cleanup(k.Close)
	b.url = k.URL()
	b.withClient(t)
	return k
}

type reply struct {
	status int
	body   string
	err    error
	header http.Header
}

func (b *testBundle) do(t *testing.T, method, path, body string, headers ...string) reply {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, b.url+path, bytes.NewReader([]byte(body)))
	require.NoError(t, err)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := b.client.Do(req)
	if err != nil {
		return reply{err: err}
	}
	defer resp.Body.Close() //nolint:errcheck // it was only read
	text, err := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, string(text), err, resp.Header}
}

// post requests an invoice. An empty key uses the unkeyed route.
func (b *testBundle) post(t *testing.T, key, body string) reply {
	t.Helper()
	if key == "" {
		return b.do(t, http.MethodPost, "/invoices", body)
	}
	return b.do(t, http.MethodPost, "/keyed/invoices", body, "Idempotency-Key", key)
}

func (b *testBundle) countInvoices(t *testing.T, number string) int {
	t.Helper()
	r := b.do(t, http.MethodGet, "/invoices?number="+number, "")
	require.NoError(t, r.err)
	require.Equal(t, http.StatusOK, r.status, r.body)
	var receipts []provider.Receipt
	require.NoError(t, json.Unmarshal([]byte(r.body), &receipts))
	return len(receipts)
}

func (b *testBundle) counts(t *testing.T) provider.Counts {
	t.Helper()
	r := b.do(t, http.MethodGet, "/counts", "")
	require.NoError(t, r.err)
	var c provider.Counts
	require.NoError(t, json.Unmarshal([]byte(r.body), &c))
	return c
}

// inLedger counts the entries of a kind in the file.
func (b *testBundle) inLedger(t *testing.T, kind provider.Kind) (n int) {
	t.Helper()
	entries, err := provider.Read(b.path)
	require.NoError(t, err)
	for _, e := range entries {
		if e.Kind == kind {
			n++
		}
	}
	return n
}
