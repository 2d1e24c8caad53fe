package providers_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/webhook"
)

const rowsOfSchema25 = "testdata/schema25/rows.txt"

var record = flag.Bool("record", false, "write "+rowsOfSchema25+"; first copy keys*_test.go into the tree of that release, without the settings that it lacks")

// guarded is a consumer with strict order, which skips late events.
type guarded struct {
	*inbox.Inbox
	db *pgtest.DB
}

func newGuarded(t *testing.T) guarded {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE effects (message text)`)
	require.NoError(t, err)
	h := dedup.NewStore(db.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Version: dedup.ByTime, Optional: true})(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID)
		return err
	})
	in, err := inbox.New(db.Pool, "payments", h, inbox.Config{
		Schema: db.Schema, Ordering: inbox.Strict, Retention: inbox.KeepForever, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	return guarded{in, db}
}

// send delivers the nth event of a sample.
func (g guarded) send(t *testing.T, s sender, e sample, n int, cfg webhook.Config) webhook.Stats {
	t.Helper()
	cfg.Clock, cfg.Timeout = at(signedAt), 2*time.Minute
	hook, err := webhook.NewHandler(g, s.preset, cfg)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, respond(hook, s.notice(e, n).signedBy(t, s.preset)).Code)
	return hook.Stats()
}

func (g guarded) texts(t *testing.T, query string) []string {
	t.Helper()
	rows, _ := g.db.Pool.Query(t.Context(), query) // CollectRows returns the error
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return texts
}

// record handles one event and stores the next, for the first two samples of each provider.
// It saves each row as a line, with the name of its table.
func (g guarded) record(t *testing.T) {
	t.Helper()
	for _, s := range senders(t) {
		for _, e := range s.samples[:2] {
			g.send(t, s, e, 0, webhook.Config{Accept: g.Process})
			g.send(t, s, e, 1, webhook.Config{})
		}
	}
	var lines []string
	for _, table := range []string{"processed_messages", "inbox_messages", "key_versions", "effects"} {
		lines = append(lines, g.texts(t, fmt.Sprintf(`SELECT '%s ' || jsonb_strip_nulls(to_jsonb(r) - 'seq')::text FROM %[1]s AS r`, table))...)
	}
	require.NoError(t, os.WriteFile(rowsOfSchema25, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// load inserts the rows that record has saved.
func (g guarded) load(t *testing.T) {
	t.Helper()
	file, err := os.ReadFile(rowsOfSchema25)
	require.NoError(t, err)
	var b pgx.Batch
	for line := range strings.Lines(string(file)) {
		table, row, _ := strings.Cut(line, " ")
		var values map[string]json.RawMessage
		require.NoError(t, json.Unmarshal([]byte(row), &values))
		columns := strings.Join(slices.Sorted(maps.Keys(values)), ", ")
		b.Queue(fmt.Sprintf(`INSERT INTO %s (%s) SELECT %[2]s FROM json_populate_record(NULL::%[1]s, $1)`, table, columns), row)
	}
	b.Queue(`UPDATE inbox_messages SET ready_at = now()`) // this machine's clock may be behind that of the recording
	require.NoError(t, g.db.Pool.SendBatch(t.Context(), &b).Close())
}

// Release schema25 has handled and stored events without a key, whose copies now have one.
// The copies are duplicates, and a stored event still runs after a later one of its entity.
func TestKeys_OpensTheRowsOfSchema25(t *testing.T) {
	t.Parallel()

	g := newGuarded(t)
	if *record {
		g.record(t)
		return
	}
	g.load(t)

	events := 0
	for _, s := range senders(t) {
		hadKey, gainsKey := s.samples[0], s.samples[1]
		for _, e := range []sample{hadKey, gainsKey} {
			for n := range 2 {
				require.Equal(t, webhook.Stats{Duplicate: 1}, g.send(t, s, e, n, webhook.Config{}), e.kind)
			}
			events += 3
		}
		atOnce := webhook.Config{Accept: g.Process}
		require.Equal(t, webhook.Stats{Stored: 1}, g.send(t, s, hadKey, 2, atOnce), "%s waits behind the stored event", hadKey.kind)
		require.Equal(t, webhook.Stats{Processed: 1}, g.send(t, s, gainsKey, 2, atOnce), gainsKey.kind)
	}
	defer startWork(t, g.Inbox)()
	testkit.Await(t, "the inbox is empty", func() bool { return len(g.texts(t, `SELECT seq::text FROM inbox_messages`)) == 0 })

	effects := g.texts(t, `SELECT message FROM effects ORDER BY message`)
	require.Len(t, effects, events)
	require.Len(t, slices.Compact(effects), events)
}

// A dispute has a key, so a guard skips its late event. With Config.Key, a user gets the earlier behaviour.
func TestKeys_GuardAndTheWayBack(t *testing.T) {
	t.Parallel()

	g, payPal := newGuarded(t), senders(t)["PayPal"]
	dispute, cfg := payPal.samples[1], webhook.Config{Accept: g.Process}

	require.Equal(t, webhook.Stats{Processed: 1}, g.send(t, payPal, dispute, 2, cfg))
	require.Equal(t, webhook.Stats{Superseded: 1}, g.send(t, payPal, dispute, 1, cfg))

	cfg.Key = func(msg *handler.Message) []byte {
		if strings.HasPrefix(msg.Type, "CUSTOMER.DISPUTE.") {
			return nil
		}
		return msg.Key
	}
	require.Equal(t, webhook.Stats{Processed: 1}, g.send(t, payPal, dispute, 0, cfg))
}
