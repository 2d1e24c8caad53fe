package outbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// An operator replaces the outbox table or its sequence under a running
// relay. The relay logs an error, and publishes again after the repair that it names.
func TestRelay_TableReplaced(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		rename = `ALTER TABLE semel.outbox RENAME TO old;`
		create = `CREATE TABLE semel.outbox (LIKE semel.old INCLUDING ALL);`
	)
	tests := []struct {
		name, change, want string
		repair             bool
	}{
		{"NewSequence", rename + create, "the table was replaced", true},
		{"SameNames", rename + `ALTER SEQUENCE semel.outbox_seq_seq RENAME TO old_seq;` + create, "the table was replaced", false},
		{"BeyondSequence", `INSERT INTO semel.outbox (seq, id, aggregatetype, aggregateid, type) OVERRIDING SYSTEM VALUE
			VALUES (1000, gen_random_uuid(), 'order', 'copied', 'T')`, "behind its events", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			log, cfg := &testkit.Log{}, quick()
			cfg.Logger = log.Logger(slog.LevelInfo)
			b.relay(t, &recorder{}, cfg)
			b.write(t, order("before", 1))
			b.awaitPublished(t, 1)

			b.exec(t, tt.change)
			b.write(t, orders("after", 5, 1)...)

			require.Eventually(t, func() bool { return strings.Contains(log.String(), tt.want) }, deadline, tick)
			if tt.repair {
				require.Eventually(t, func() bool { return strings.Contains(log.String(), "until the outbox is repaired") }, deadline, tick)
				second, err := outbox.NewRelay(b.Pool, &recorder{}, outbox.RelayConfig{Schema: b.Schema})
				require.NoError(t, err)
				err = second.Run(t.Context())
				require.ErrorContains(t, err, " run ")
				_, repair, _ := strings.Cut(err.Error(), " run ")
				b.exec(t, repair)
			}
			testkit.Await(t, "the publication of all events", func() bool {
				return query[bool](t, b, `SELECT bool_and(published_at IS NOT NULL) FROM semel.outbox`)
			})
		})
	}
}

// The outbox is replaced, and its new sequence has passed the reader's position
// before the next read. The relay read on from that position, so an event was published
// before the earlier ones of its aggregate.
func TestRelay_NewSequencePassesTheReader(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// Each of ten aggregates gets 100 events, which is more than one read takes.
	const (
		events = 1000
		fill   = `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, version)
			SELECT gen_random_uuid(), '%s', n %% 10, 'OrderPaid', n / 10 + 1 FROM generate_series(0, 999) AS n`
	)
	tests := []struct{ name, change string }{
		{"NewTable", `ALTER TABLE semel.outbox RENAME TO old;
			ALTER SEQUENCE semel.outbox_seq_seq RENAME TO old_seq;
			CREATE TABLE semel.outbox (LIKE semel.old INCLUDING ALL)`},
		{"Truncated", `TRUNCATE semel.outbox RESTART IDENTITY`},
		{"SequenceRestarted", `DELETE FROM semel.outbox; ALTER SEQUENCE semel.outbox_seq_seq RESTART`},
		{"NewSequence", `DELETE FROM semel.outbox;
			ALTER TABLE semel.outbox ALTER seq DROP IDENTITY;
			ALTER TABLE semel.outbox ALTER seq ADD GENERATED ALWAYS AS IDENTITY`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.exec(t, fmt.Sprintf(fill, "old"))
			changed := make(chan error, 1)
			change := sync.OnceFunc(func() {
				_, err := b.Pool.Exec(t.Context(), schema.Qualify(tt.change+";"+fmt.Sprintf(fill, "new"), b.Schema))
				changed <- err
			})
			pool := b.hookedPool(t, beforeRead(func(after int64) {
				if after > 0 {
					change()
				}
			}))
			// No old event is confirmed before the change, so that no mark competes for its rows.
			confirm := make(chan struct{})
			p := &recorder{ordered: true, answer: func(ctx context.Context, _ *handler.Message) error {
				select {
				case <-confirm:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			}}
			cfg := quick()
			cfg.AttemptTimeout, cfg.Lease, cfg.MaxAge = deadline, 3*deadline, 24*time.Hour
			b.relayOn(t, pool, p, cfg)

			require.NoError(t, <-changed)
			close(confirm)

			b.awaitPublished(t, events)
			requireOrder(t, slices.DeleteFunc(p.messages(), func(m *handler.Message) bool { return m.Origin.Topic == "old" }), events)
		})
	}
}

// An operator lowers the sequence while the relay sends an event, and a new event gets
// the same seq. The relay took it for the old one, and published its successor first.
func TestRelay_SeqReusedAfterSetval(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	sending, confirm := make(chan struct{}), make(chan struct{})
	p := &recorder{ordered: true, answer: func(_ context.Context, msg *handler.Message) error {
		if string(msg.Key) == "old" {
			close(sending)
			select {
			case <-confirm:
			case <-t.Context().Done():
			}
		}
		return nil
	}}
	var horizons, readsOfBoth atomic.Int64
	pool := b.hookedPool(t, afterEach(func(sql string, rows int64) {
		switch {
		case strings.Contains(sql, "pg_locks"):
			horizons.Add(1)
		case isRead(sql) && rows == 2:
			readsOfBoth.Add(1)
		}
	}))
	cfg := quick()
	cfg.AttemptTimeout, cfg.Lease = deadline, 3*deadline
	b.write(t, order("old", 1))
	b.relayOn(t, pool, p, cfg)
	<-sending

	b.exec(t, `DELETE FROM semel.outbox; SELECT setval('outbox_seq_seq', 1, false)`)
	moved := horizons.Load()
	require.Eventually(t, func() bool { return horizons.Load() > moved+1 }, deadline, tick, "the relay must see the lower value")
	b.write(t, order("new", 1), order("new", 2))
	require.Eventually(t, func() bool { return readsOfBoth.Load() > 1 }, deadline, tick)
	close(confirm)

	b.awaitPublished(t, 2)
	requireOrder(t, p.messages(), 3)
}
