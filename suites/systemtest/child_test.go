package systemtest_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// consumerRole makes the test binary a consumer process.
const consumerRole child.Role[order] = "consumer"

// order configures a child.
type order struct {
	Source   sourceSpec
	Database string
	Schema   string

	// UsesConfigID sets Config.ID to crashingID.
	UsesConfigID bool

	// Bank, if set, is the URL that a [payer] calls. Its held messages wait in the inbox.
	Bank     string
	Ordering inbox.Ordering
}

// childMain consumes until ctx ends, as an ordinary program would.
func childMain(ctx context.Context, o order) error {
	child.ExitWithParent()
	config, err := pgxpool.ParseConfig(o.Database)
	if err != nil {
		return err
	}
	config.MaxConns = 6
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	cfg := inbox.Config{Schema: o.Schema, Ordering: inbox.BestEffort, MaxBatch: services.MaxBatch()}
	if o.UsesConfigID {
		cfg.ID = crashingID
	}
	h := crashing(childHandler())
	if o.Bank != "" {
		cfg.Ordering, cfg.Held = o.Ordering, inbox.HeldInInbox
		h, err = payer(pool, o.Schema, o.Bank, calls.Options{KeyTTL: time.Hour, Timeout: 3 * time.Second})
		if err != nil {
			return err
		}
	}
	in, err := inbox.New(pool, consumer, h, cfg)
	if err != nil {
		return err
	}
	return in.Run(ctx, o.Source.source(slog.Default()))
}

// refuseHeader makes the child's handler fail permanently.
const refuseHeader = "refuse"

var errRefused = errors.New("message has the refuse header")

// childHandler takes JSON objects.
func childHandler() handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, _ map[string]any, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		if _, ok := msg.Headers.First(refuseHeader); ok { // fail after writing, to test the rollback
			return handler.Permanent(errRefused)
		}
		return nil
	})
}

// spawn starts a consumer in a process of its own, which does not survive the test.
func (b *testBundle) spawn(t *testing.T, r sourceSpec) *child.Process {
	t.Helper()
	return b.spawnFor(t, order{Source: r})
}

func (b *testBundle) spawnFor(t *testing.T, o order) *child.Process {
	t.Helper()
	o.Database, o.Schema = b.URL, b.Schema
	return consumerRole.Spawn(t, o)
}
