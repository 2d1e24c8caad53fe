package inboxtest_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

type mistake struct {
	name, want string
	handle     func(payment) error
}

func requireNamed(t *testing.T, tests []mistake) {
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Contains(t, b.check(t, tt.handle, inboxtest.Messages(30, 12)), tt.want)
		})
	}
}

func TestCheck_NamesTheSixMistakes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	requireNamed(t, []mistake{
		{"WritesOutside", "run every write on tx\n  statement: " + insert, func(p payment) error {
			_, err := p.db.Pool.Exec(p.ctx, insert, p.amount)
			return err
		}},
		{"CallsAService", "calls a service in its transaction", func(p payment) error {
			p.calls.Add(1)
			return p.exec(insert)
		}},
		{"DependsOnOrder", "depends on the order", func(p payment) error { return p.exec(set) }},
		{"LosesAnUpdate", "loses an update", func(p payment) error { return p.readThenWrite("") }},
		{"KeepsState", "keeps state in memory", func(p payment) error {
			if _, seen := p.memory.LoadOrStore(p.msg.ID, true); seen {
				return nil
			}
			return p.exec(insert)
		}},
		{"IgnoresAnError", "ignores a failed statement", func(p payment) error {
			_ = p.exec(insert)
			return p.exec(add)
		}},
	})
}

func TestCheck_NamesVariants(t *testing.T) {
	t.Parallel()
	services.Long(t)

	requireNamed(t, []mistake{
		{"OutsideWithAnotherContext", "writes outside", func(p payment) error {
			_, err := p.db.Pool.Exec(context.Background(), insert, p.amount)
			return err
		}},
		{"OutsideBehindItsOwnLock", "writes outside", func(p payment) error {
			locked := p.exec(add)
			_, err := p.db.Pool.Exec(p.ctx, "-- name: Add :exec\n"+add, p.amount)
			return errors.Join(locked, err)
		}},
		{"CachesBeforeCommit", "keeps state in memory", func(p payment) error {
			return p.bookWithCache(func(store func()) { store() })
		}},
		{"InsertsIfAbsent", "loses an update", func(p payment) error {
			return p.exec(`INSERT INTO entries (amount) SELECT 0 * $1 WHERE NOT EXISTS (SELECT FROM entries)`)
		}},
		{"IgnoresTheLastError", "(tx.Begin)\n  statement: " + add, func(p payment) error {
			if err := p.exec(insert); err != nil {
				return err
			}
			_ = p.exec(add)
			return nil
		}},
		{"IgnoresCancellation", "ignores a failed statement", func(p payment) error {
			if err := p.exec(insert); !errors.Is(err, context.Canceled) {
				return err
			}
			return nil
		}},
		{"AllErrorsPermanent", "without handler.Permanent", func(p payment) error { return handler.Permanent(p.exec(insert)) }},
		{"WritesTheTime", "times or UUIDs differ", func(p payment) error {
			return p.exec(`INSERT INTO entries (amount, note) VALUES ($1, now())`)
		}},
		{"ShowsTheDifference", "missing: total=\"12\" (query 2)\n  unexpected: total=\"30\"", func(p payment) error { return p.exec(set) }},
		{"NoEffect", "no visible effect", func(payment) error { return nil }},
		{"Panics", "handler panicked: broken", func(payment) error { panic("broken") }},
	})
}

// A handler switched on the topic, and its test passed bare payloads. The failure did not name the remedy.
func TestCheck_HintsAtTheTopic(t *testing.T) {
	t.Parallel()

	const hint = "if the handler reads Origin.Topic or Type"
	bare := inboxtest.Messages(30)
	withTopic := inboxtest.Messages(handler.Message{Origin: handler.Origin{Topic: "other"}, Payload: []byte("30")})
	tests := []struct {
		name     string
		messages inboxtest.Option
		result   error
		wantHint bool
	}{
		{name: "Ignored", messages: bare, wantHint: true},
		{name: "Fails", messages: bare, result: errors.New("unknown topic"), wantHint: true},
		{name: "HasATopic", messages: withTopic},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			failure := setup(t).check(t, func(payment) error { return tt.result }, tt.messages)

			require.NotEmpty(t, failure)
			require.Equal(t, tt.wantHint, strings.Contains(failure, hint))
		})
	}
}
