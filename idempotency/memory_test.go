package idempotency_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit"
)

// Clients do not read their large responses. Those once stayed in memory without any limit.
// All requests arrive before the first one runs, so a check at their arrival is not enough.
func TestMemory_UnsentResponses(t *testing.T) {
	t.Parallel()

	const sent = 12
	tests := []struct {
		name                   string
		size, accounts, status int
		repeats                bool
		wantKept, wantOrders   int
		wantForOthers          int
	}{
		{name: "OneAccount", size: 900 << 10, accounts: 1, status: 201, wantKept: 3, wantOrders: 3, wantForOthers: 201},
		{name: "ManyAccounts", size: 900 << 10, accounts: sent, status: 201, wantKept: 5, wantOrders: 5, wantForOthers: 503},
		{name: "Repeats", size: 900 << 10, accounts: 1, status: 201, repeats: true, wantKept: 3, wantOrders: 1, wantForOthers: 201},
		{name: "NotStored", size: 900 << 10, accounts: 1, status: 500, wantKept: 3, wantForOthers: 201},
		{name: "LargerThanTheLimit", size: 5 << 20, accounts: 1, status: 201, wantKept: 1, wantOrders: 1, wantForOthers: 503},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var arrived, answered, clients sync.WaitGroup
			arrived.Add(sent)
			answered.Add(sent)
			keys := b.keys(t, idempotency.Config{
				MaxBuffered: 4 << 20, MaxResponse: 8 << 20, MaxConcurrent: 1, Timeout: time.Hour,
				Fingerprint: func(r *http.Request) ([]byte, error) {
					if r.Header.Get("Slow") != "" {
						arrived.Done()
						arrived.Wait()
					}
					return nil, nil
				},
			})
			large := keys.Handler(afterInsert(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
				w.WriteHeader(tt.status)
				_, err := io.WriteString(w, strings.Repeat("x", tt.size))
				return err
			}))
			small := keys.Handler(placeOrder)
			read := make(chan struct{})
			var readers []*slowReader
			for i := range sent {
				r := newRequest(strconv.Itoa(i), "")
				if tt.repeats {
					r = newRequest("same", "")
				}
				r.Header.Set("Account", strconv.Itoa(i%tt.accounts))
				r.Header.Set("Slow", "true")
				w := &slowReader{ResponseRecorder: httptest.NewRecorder(), answered: &answered, read: read}
				readers = append(readers, w)
				clients.Go(func() { large.ServeHTTP(w, r) })
			}

			answered.Wait()
			orders := b.count(t, "orders")
			own, other := postAs(small, "0", "new", testkit.Timeout), postAs(small, "bob", "new", testkit.Timeout)
			close(read)
			clients.Wait()

			kept := 0
			for _, w := range readers {
				if w.Code != http.StatusServiceUnavailable {
					kept++
					require.Equal(t, tt.status, w.Code)
					require.Equal(t, tt.size, w.Body.Len())
				}
			}
			require.Equal(t, tt.wantKept, kept)
			require.Equal(t, tt.wantOrders, orders)
			require.Equal(t, 503, own.Status)
			require.Equal(t, tt.wantForOthers, other.Status)
			require.Equal(t, 201, postAs(small, "0", "new", testkit.Timeout).Status)
		})
	}
}

// slowReader stands for a client that takes its response only after read is closed.
type slowReader struct {
	*httptest.ResponseRecorder
	answered *sync.WaitGroup
	read     <-chan struct{}
}

func (w *slowReader) Write(p []byte) (int, error) {
	w.answered.Done()
	<-w.read
	return w.ResponseRecorder.Write(p)
}
