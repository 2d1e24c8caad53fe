package main_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// urlSecret is the user, the password, the path and the query of the URLs in this file.
const urlSecret = "s3cr3t"

// secretURL returns the URL and the host of a server that responds with status, or hangs up if that is 0.
func secretURL(t *testing.T, status int) (address, host string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Location", "http://"+r.Host+"/moved/"+urlSecret)
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	host = server.Listener.Addr().String()
	return fmt.Sprintf("http://%[1]s:%[1]s@%[2]s/hooks/%[1]s?api_key=%[1]s", urlSecret, host), host
}

func postTo(ctx context.Context, client *http.Client, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return httpbreaker.Check(resp)
}

// allRows returns the text of all tables.
func allRows(t *testing.T, b *inboxkit.Bundle) string {
	t.Helper()
	var text string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `
		SELECT string_agg(query_to_xml(format('SELECT t::text FROM %I.%I AS t', schemaname, tablename), false, true, tablename)::text, '')
		FROM pg_tables WHERE schemaname = $1`, b.Schema).Scan(&text))
	return text
}

// requireOnlyHost requires that each text names the host, and has no secret.
func requireOnlyHost(t *testing.T, host string, texts map[string]string) {
	t.Helper()
	for place, text := range texts {
		require.Empty(t, regexp.MustCompile(".*"+urlSecret+".*").FindAllString(text, -1), place)
		require.Contains(t, text, host, place)
	}
}

// A handler's request fails, and its URL has secrets. However the handler returns that error, the log,
// the tables and the command show only the host.
func TestSecretURL_OfHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	same := func(err error) error { return err }
	tests := []struct {
		name          string
		status        int
		plain, ledger bool // without httpbreaker; as a call of the ledger
		wrap          func(error) error
	}{
		{name: "Refused", status: http.StatusBadRequest, wrap: same},
		{name: "Lost", wrap: same},
		{name: "RedirectLoop", status: http.StatusTemporaryRedirect, plain: true, wrap: same},
		{name: "Wrapped", plain: true, wrap: func(err error) error { return fmt.Errorf("notify: %w", err) }},
		{name: "Flattened", plain: true, wrap: func(err error) error { return errors.New("notify: " + err.Error()) }},
		{name: "Panic", plain: true, wrap: func(err error) error { panic(err) }},
		{name: "Joined", plain: true, wrap: func(err error) error {
			return errors.Join(err, &url.Error{Op: "Get", URL: "chat/" + urlSecret, Err: errors.New("no scheme")})
		}},
		{name: "CallRefused", status: http.StatusBadRequest, ledger: true, wrap: same},
		{name: "CallLost", ledger: true, wrap: same},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b, log := inboxkit.Setup(t), &testkit.Log{}
			logger := log.Logger(slog.LevelDebug)
			address, host := secretURL(t, tt.status)
			client := httpbreaker.New(httpbreaker.Config{Logger: logger, Breaker: breaker.Config{Failures: 100}}).Client()
			if tt.plain {
				client = &http.Client{Transport: &http.Transport{}}
			}
			t.Cleanup(client.CloseIdleConnections)
			prepare := func(ctx context.Context, _ *handler.Message) error { return tt.wrap(postTo(ctx, client, address)) }
			if send := prepare; tt.ledger {
				ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Logger: logger})
				require.NoError(t, err)
				step := calls.Step(ledger, "notify", func(ctx context.Context, _ string, _ int) ([]byte, error) {
					return nil, send(ctx, nil)
				}, calls.Options{KeyTTL: calls.NoKeys})
				prepare = func(ctx context.Context, msg *handler.Message) error {
					_, err := step(ctx, 0, msg)
					return err
				}
			}
			h := handler.Log(logger)(inboxkit.PreparedForAnyPayload(prepare, inboxkit.Effect))
			in := b.Inbox(t, h, inbox.Config{Logger: logger, Retry: inbox.Retry{MaxAge: time.Second, Delay: time.Millisecond}})
			_, err := in.Store(t.Context(), inboxkit.Message("m1"))
			require.NoError(t, err)

			stop := inboxkit.Works(t, in)
			testkit.Await(t, "a dead letter", func() bool { return len(b.Letters(t)) == 1 })
			stop()

			requireOnlyHost(t, host, map[string]string{
				"log":      log.String(),
				"tables":   allRows(t, b),
				"dlq list": mustRun(t, b.DB, "dlq", "list", "-json"),
				"dlq show": mustRun(t, b.DB, "dlq", "show", strconv.FormatInt(b.Letters(t)[0].ID, 10)),
			})
		})
	}
}

// postingPublisher is a user's publisher, which returns the errors of its HTTP client.
type postingPublisher struct{ address string }

func (p postingPublisher) Publish(ctx context.Context, msgs []*handler.Message) (errs []error) {
	for range msgs {
		errs = append(errs, handler.Permanent(postTo(ctx, http.DefaultClient, p.address)))
	}
	return errs
}

// A relay's request fails, and its URL has secrets. The log and the tables show only the host, with
// Semel's publisher and with a user's.
func TestSecretURL_OfRelay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		status int
		own    bool
	}{
		{name: "Refused", status: http.StatusBadRequest},
		{name: "Redirected", status: http.StatusTemporaryRedirect},
		{name: "Lost"},
		{name: "OwnPublisher", own: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b, log := inboxkit.Setup(t), &testkit.Log{}
			logger := log.Logger(slog.LevelDebug)
			address, host := secretURL(t, tt.status)
			var publisher handler.Publisher = postingPublisher{address}
			if !tt.own {
				hook, err := webhook.NewPublisher(address, signingSecret, webhook.PublisherConfig{Logger: logger})
				require.NoError(t, err)
				t.Cleanup(hook.CloseIdleConnections)
				publisher = hook
			}
			relay, err := outbox.NewRelay(b.Pool, publisher, outbox.RelayConfig{Schema: b.Schema, Logger: logger})
			require.NoError(t, err)
			b.Exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload) VALUES (gen_random_uuid(), 'order', '1', 'order.paid', '{}')`)

			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- relay.Run(ctx) }()
			testkit.Await(t, "a recorded error", func() bool { return b.Count(t, `SELECT count(last_error) FROM outbox`) == 1 })
			stop()
			require.NoError(t, <-ended)

			requireOnlyHost(t, host, map[string]string{"log": log.String(), "tables": allRows(t, b)})
		})
	}
}

// The last release has stored a secret in error texts. The statement of the manual removes it from each
// table, and keeps the rest of those texts.
func TestSecretURL_StoredEarlier(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.Setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{})
	inboxkit.ProcessAll(t, in, inboxkit.Message("m1"))
	_, err := in.Store(t.Context(), inboxkit.Message("m2"))
	require.NoError(t, err)
	for _, statement := range []string{
		`UPDATE dead_letters SET errors = ARRAY['notify: ' || $1, $1]`,
		`UPDATE inbox_messages SET errors = ARRAY[$1]`,
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload, last_error) VALUES (gen_random_uuid(), 'order', '1', 'order.paid', '{}', $1)`,
		`INSERT INTO calls (consumer_id, message_id, step, idempotency_key, error) VALUES (consumer_id('shipping'), message_id('m1'), 'notify', 'k', $1)`,
		`INSERT INTO activity_messages (at, message_id, consumer_id, outcome, error) VALUES (now(), message_id('m1'), 1, 'failed', $1)`,
		`INSERT INTO activity_alarms (first_at, began_at, seen_at, count, consumer, kind, subject, reason, detail) VALUES (now(), now(), now(), 1, 'shipping', 'failing', '', '', $1)`,
		`INSERT INTO activity_pauses (began_at, number, process_id, cause, dependency, error) VALUES (now(), 1, gen_random_uuid(), 'broker', $1, $1)`,
	} {
		b.Exec(t, statement, `Post "https://chat.example/hooks/`+urlSecret+`": EOF`)
	}
	before := allRows(t, b)
	page, err := os.ReadFile("../../docs/operating/upgrading-older.md")
	require.NoError(t, err)
	_, statement, _ := strings.Cut(string(page), "```sql\n")
	statement, _, _ = strings.Cut(statement, "```")
	statement = strings.NewReplacer("the-secret", urlSecret, "'semel'", "'"+b.Schema+"'").Replace(statement)

	b.Exec(t, statement)

	after := allRows(t, b)
	require.NotContains(t, after, urlSecret)
	require.Equal(t, strings.Count(before, urlSecret), strings.Count(after, "https://chat.example/hooks/..."))
	require.Contains(t, mustRun(t, b.DB, "dlq", "groups"), "notify: Post")
}
