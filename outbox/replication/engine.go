package replication

import (
	"context"
	"crypto/rand"
	"embed"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/outbox"
)

//go:embed queries
var queryFiles embed.FS

// Engine is the value for [outbox.RelayConfig.Engine]. The zero value is ready to
// use. It has no state, so relays can share it.
type Engine struct {
	// Conn configures the replication connection. Set it if the relay's pool goes
	// through a pooler, or if its role lacks permission to replicate. It must come from
	// [pgx.ParseConfig] and lead to the pool's database. Defaults to the settings of
	// the pool, including BeforeConnect. A pool from pgxpool.New2 cannot provide
	// them, so its relay logs a warning and polls unless Conn is set.
	Conn *pgx.ConnConfig
}

var _ outbox.Engine = Engine{}

const (
	// A session is one replication connection. When it ends, the engine starts another after a delay, which
	// grows from minDelay to maxDelay. A session that has streamed for maxDelay resets the delay.
	minDelay = 100 * time.Millisecond
	maxDelay = 10 * time.Second

	// remindEvery is how often the engine logs the same error, while that error keeps it from streaming.
	remindEvery = 10 * time.Minute
)

// Follow implements [outbox.Engine]. Only a relay calls it.
func (e Engine) Follow(ctx context.Context, source commitlog.Source) {
	sql, publication := sqlfiles.Load(queryFiles, source.Schema), commitlog.Publication(source.Schema)
	pool := primary.Watch(source.Pool)
	backoff := jitter.New(minDelay, maxDelay)
	var obstacle string
	var logged pace.Throttle
	for {
		slot := publication + "_" + strings.ToLower(rand.Text()[:8])
		s := &session{Source: source, pool: pool, sql: sql, publication: publication, slot: slot}
		err := s.run(ctx, e.Conn)
		if ctx.Err() != nil {
			return
		}
		wasStreaming := !s.opened.IsZero()
		if isNews := wasStreaming || err.Error() != obstacle; isNews {
			obstacle, logged = err.Error(), pace.Throttle{}
		}
		if logged.DueEvery(remindEvery) {
			source.Logger.WarnContext(ctx, "relay cannot stream the WAL by logical replication: falling back to polling", slog.Any("error", err))
		}
		if wasStreaming && time.Since(s.opened) >= maxDelay {
			backoff.Reset()
		}
		if !pace.Sleep(backoff.NextBackOff(), ctx.Done()) {
			return
		}
	}
}
