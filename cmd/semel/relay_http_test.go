package main_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

var (
	signingSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte("example-secret-example-secret-32"))
	anotherSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte("another-secret-another-secret-32"))
)

// receiver is an endpoint that verifies signatures.
type receiver struct {
	*httptest.Server
	before func(w http.ResponseWriter, r *http.Request) bool // reports whether it has answered; nil: never

	mu       sync.Mutex // guards the fields below
	ids      []string   // of all requests in order, including rejected ones
	accepted []*handler.Message
}

func newReceiver(t *testing.T, secret string, before func(http.ResponseWriter, *http.Request) bool) *receiver {
	t.Helper()
	e := &receiver{before: before}
	hook, err := webhook.NewHandler(nil, webhook.StandardWebhooks(secret), webhook.Config{
		Timeout: deadline, ReadTimeout: deadline / 2, Headers: []string{"message-key", "message-version"},
		Logger: slog.New(slog.DiscardHandler),
		Accept: func(_ context.Context, msg *handler.Message) (handler.Outcome, error) {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.accepted = append(e.accepted, msg)
			return handler.Processed, nil
		},
	})
	require.NoError(t, err)
	e.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.mu.Lock()
		e.ids = append(e.ids, r.Header.Get("message-key")+" "+r.Header.Get("webhook-id"))
		e.mu.Unlock()
		if e.before == nil || !e.before(w, r) {
			hook.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(e.Close)
	return e
}

// requests counts the requests for each event of an aggregate, by id.
func (e *receiver) requests(aggregate string) map[string]int {
	e.mu.Lock()
	defer e.mu.Unlock()
	times := map[string]int{}
	for _, text := range e.ids {
		if key, id, _ := strings.Cut(text, " "); key == aggregate {
			times[id]++
		}
	}
	return times
}

func (e *receiver) taken() []*handler.Message {
	e.mu.Lock()
	defer e.mu.Unlock()
	return append([]*handler.Message(nil), e.accepted...)
}

// versions returns the accepted versions of an aggregate, in order.
func (e *receiver) versions(aggregate string) (versions []string) {
	for _, msg := range e.taken() {
		if key, _ := msg.Headers.First("message-key"); string(key) == aggregate {
			version, _ := msg.Headers.First("message-version")
			versions = append(versions, string(version))
		}
	}
	return versions
}

// privateText stands in payloads and response bodies, and must not reach a log. It is no
// number, because a port, a time or an id in the log can contain any digits.
const privateText = "private-note"

// writeEach writes n events of each aggregate.
func writeEach(t *testing.T, db *pgtest.DB, n int, aggregates ...string) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		var events []outbox.Event
		for version := range n {
			for _, id := range aggregates {
				events = append(events, outbox.Event{AggregateType: "order", AggregateID: id, Type: "order.changed", Version: int64(version + 1), Payload: []byte(`{"note":"` + privateText + `"}`)})
			}
		}
		return outbox.NewWriter(db.Schema).Write(t.Context(), tx, events...)
	}))
}

// stateOf returns the states of an aggregate's events, in order.
func stateOf(t *testing.T, db *pgtest.DB, aggregate string) (states string) {
	t.Helper()
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(state, ' ' ORDER BY seq), '') FROM events WHERE aggregateid = $1`, aggregate).Scan(&states))
	return states
}

func errorOf(t *testing.T, db *pgtest.DB, aggregate string) (text string) {
	t.Helper()
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT coalesce(max(last_error), '') FROM outbox WHERE aggregateid = $1`, aggregate).Scan(&text))
	return text
}

// Across two runs with clean shutdowns, each event arrives once and in the
// order of its aggregate.
func TestRelay_HTTP(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	e := newReceiver(t, signingSecret, func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Set("Content-Type", "application/json") // the events have no JSON content type
		return false
	})

	publishInTwoRuns(t, db, []string{"WEBHOOK_SECRET=" + anotherSecret + " " + signingSecret}, "-http", e.URL, "-batch", "7", "-http-at-once", "5", "-http-timeout", "24s")

	var payloads []string
	ids := map[string]bool{}
	for _, msg := range e.taken() {
		payloads = append(payloads, string(msg.Payload))
		ids[msg.ID] = true
	}
	requireRelayed(t, payloads)
	require.Len(t, ids, relayedEvents)
}

// latch is a channel that a test closes to make the endpoint work.
type latch chan struct{}

func (m latch) done() bool {
	select {
	case <-m:
		return true
	default:
		return false
	}
}

func published(n int) string { return strings.TrimSpace(strings.Repeat("published ", n)) }

func oneTo(n int) (versions []string) {
	for version := range n {
		versions = append(versions, fmt.Sprint(version+1))
	}
	return versions
}

// The endpoint fails one aggregate, redirects a second, rejects an event of a
// third, and answers a fourth in HTML. Other aggregates are published once and
// in order. The failed aggregate continues in order after the repair.
func TestRelay_HTTP_Failing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	elsewhere := newReceiver(t, signingSecret, nil)
	db := pgtest.New(t)
	repaired := make(latch)
	e := newReceiver(t, signingSecret, func(w http.ResponseWriter, r *http.Request) bool {
		second := r.Header.Get("message-version") == "2"
		switch key := r.Header.Get("message-key"); {
		case key == "fails" && !repaired.done():
			http.Error(w, "<html>"+privateText+"</html>", http.StatusInternalServerError)
		case key == "redirects":
			http.Redirect(w, r, elsewhere.URL+"/login?token=hunter2", http.StatusTemporaryRedirect)
		case key == "refused" && second:
			w.WriteHeader(http.StatusUnprocessableEntity)
		case key == "html":
			w.Header().Set("Content-Type", "text/html")
			_, _ = io.WriteString(w, "<html>welcome</html>")
		default:
			return false
		}
		return true
	})
	good := []string{"a", "b", "c"}
	const each = 10
	writeEach(t, db, 3, "fails", "redirects", "refused", "html")
	writeEach(t, db, each, good...)

	address := strings.Replace(e.URL, "http://", "http://user:hunter2@", 1) + "/?token=hunter2"
	p := startRelay(t, db, []string{"WEBHOOK_URL=" + address, "WEBHOOK_SECRET=" + signingSecret}, "-http-timeout", "24s")

	for aggregate, want := range map[string]string{
		"a": published(each), "b": published(each), "c": published(each), "html": published(3),
		"redirects": "quarantined pending pending", "refused": "published quarantined pending",
	} {
		testkit.Await(t, fmt.Sprintf("the states %q of aggregate %s", want, aggregate), func() bool { return stateOf(t, db, aggregate) == want })
	}
	for aggregate, want := range map[string]string{
		"fails": ": status 500 Internal Server Error", "refused": ": status 422",
		"redirects": `the location is at "` + elsewhere.URL + `", and redirects are not followed`,
	} {
		testkit.Await(t, fmt.Sprintf("the error %q of aggregate %s", want, aggregate), func() bool { return strings.Contains(errorOf(t, db, aggregate), want) })
		require.NotContains(t, errorOf(t, db, aggregate), "hunter2")
	}
	require.Len(t, e.requests("fails"), 1, "later events must wait")

	close(repaired)
	testkit.Await(t, "the publication of the failed events", func() bool { return stateOf(t, db, "fails") == published(3) })
	p.stop(t, syscall.SIGTERM)
	require.Equal(t, oneTo(3), e.versions("fails"))
	for _, aggregate := range good {
		require.Equal(t, oneTo(each), e.versions(aggregate))
	}
	for _, aggregate := range append(good, "html") {
		for id, times := range e.requests(aggregate) {
			require.Equal(t, 1, times, "%s %s", aggregate, id)
		}
	}
	require.Empty(t, elsewhere.taken())
	for _, secret := range []string{"hunter2", signingSecret, privateText, "welcome"} {
		require.NotContains(t, p.stderr.String(), secret)
	}
}

// The endpoint never answers for one aggregate. That counts as a failed
// attempt, even if the relay is otherwise idle. Other aggregates are still
// published.
func TestRelay_HTTP_Hangs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	repaired := make(latch)
	e := newReceiver(t, signingSecret, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("message-key") != "hangs" || repaired.done() {
			return false
		}
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case <-r.Context().Done():
		case <-repaired:
		}
		panic(http.ErrAbortHandler)
	})
	writeEach(t, db, 3, "hangs")
	p := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-http", e.URL, "-http-timeout", testkit.ShortTimeout.String())
	testkit.Await(t, "a recorded timeout", func() bool { return strings.Contains(errorOf(t, db, "hangs"), ": no complete response in ") })

	writeEach(t, db, 10, "a", "b")
	for _, aggregate := range []string{"a", "b"} {
		testkit.Await(t, "the publication of aggregate "+aggregate, func() bool { return stateOf(t, db, aggregate) == published(10) })
	}
	require.Len(t, e.requests("hangs"), 1, "later events must wait")

	close(repaired)
	testkit.Await(t, "the publication of the events that timed out", func() bool { return stateOf(t, db, "hangs") == published(3) })
	p.stop(t, syscall.SIGTERM)
}

// A relay is killed while it waits for a response. The next relay resends that
// event under the same id, before later events. It does not resend events
// marked as published.
func TestRelay_HTTP_Killed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	killed := make(latch)
	e := newReceiver(t, signingSecret, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("message-key") == "held" && r.Header.Get("message-version") == "2" && !killed.done() {
			<-killed
			panic(http.ErrAbortHandler)
		}
		return false
	})
	db := pgtest.New(t)
	writeEach(t, db, 3, "held")
	writeEach(t, db, 10, "a", "b")
	env := []string{"WEBHOOK_SECRET=" + signingSecret}
	first := startRelay(t, db, env, "-http", e.URL, "-lease", "10s")
	testkit.Await(t, "a held request, with the other aggregates published", func() bool { return waiting(t, db) == 2 && len(e.requests("held")) == 2 })
	require.NoError(t, first.cmd.Process.Kill())
	<-first.ended
	before := [][]string{e.versions("a"), e.versions("b")}
	close(killed)

	second := startRelay(t, db, env, "-http", e.URL, "-http-timeout", "24s")
	testkit.Await(t, "the publication of all events", func() bool { return waiting(t, db) == 0 })
	second.stop(t, syscall.SIGTERM)

	require.Equal(t, before, [][]string{e.versions("a"), e.versions("b")}, "published events are not resent")
	require.Len(t, e.requests("held"), 3, "no event has two ids")
	require.Equal(t, oneTo(3), e.versions("held"))
}

// The receiver has changed its secret. A few events are quarantined; the others
// wait until the relay has the new secret.
func TestRelay_HTTP_SecretChanged(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	e := newReceiver(t, signingSecret, nil)
	db := pgtest.New(t)
	var aggregates []string
	for n := range 30 {
		aggregates = append(aggregates, fmt.Sprint(n))
	}
	writeEach(t, db, 1, aggregates...)
	counts := func() (quarantined, sent int) {
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FILTER (WHERE state = 'quarantined'), count(*) FILTER (WHERE state = 'published') FROM events`).Scan(&quarantined, &sent))
		return quarantined, sent
	}

	wrong := startRelay(t, db, []string{"WEBHOOK_SECRET=" + anotherSecret}, "-http", e.URL)
	require.Eventually(t, func() bool {
		return strings.Contains(wrong.stderr.String(), "destination endpoint is rejecting every request of the relay: credentials refused")
	}, deadline, 10*time.Millisecond, wrong.stderr)
	wrong.stop(t, syscall.SIGTERM)
	quarantined, sent := counts()
	require.LessOrEqual(t, quarantined, 4)
	require.Zero(t, sent)

	right := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-http", e.URL)
	testkit.Await(t, "the publication of all events outside quarantine", func() bool {
		_, sent := counts()
		return sent == len(aggregates)-quarantined
	})
	right.stop(t, syscall.SIGTERM)
}
