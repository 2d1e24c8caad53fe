package relay

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/schema"
)

const (
	// NotifyEvery is the minimum interval between notifications.
	NotifyEvery = 10 * time.Millisecond

	// notifyTimeout bounds sending a notification, and a relay's wait for its
	// own test notification.
	notifyTimeout = 2 * time.Second

	notifySQL = `SELECT pg_notify($1, $2)`
)

// Notify sends a NOTIFY, which wakes the relays that listen on the channel. The payload is empty, or
// marks the notification as a [Hint].
func Notify(ctx context.Context, pool *primary.Pool, channel, payload string) error {
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	return database{pool: pool}.exec(ctx, notifySQL, channel, payload)
}

// ChannelOf returns the notification channel of a schema. It uses a hash to
// stay within the length limit of identifiers.
func ChannelOf(schemaName string) string {
	if schemaName == "" {
		schemaName = schema.Default
	}
	sum := sha256.Sum256([]byte(schemaName))
	return "semel_outbox_" + hex.EncodeToString(sum[:8])
}

// listener subscribes a relay to the notifications of its schema, which wake the reader. They only shorten
// the delay of events, because the reader polls in any case.
type listener struct {
	*env

	// A [Hint] signals hinted, and any other notification signals written. The reader waits on both.
	written, hinted signal
}

// run stays subscribed until ctx ends, or a test shows that notifications do not arrive. The relays of a
// pool share one connection, which sends the signals itself (see [listenConn]). run logs its first failure.
func (l listener) run(ctx context.Context) {
	sub := &subscriber{channel: ChannelOf(l.cfg.Schema), written: l.written, hinted: l.hinted, broken: make(chan error, 1)}
	conn := l.listenConns.join(ctx, l.env, sub)
	defer l.listenConns.leave(conn, sub)
	for broken := sub.broken; ; {
		select {
		case <-ctx.Done():
			return
		case <-conn.unsupported:
			l.log.InfoContext(ctx, "relay is polling instead of using LISTEN", slog.Duration("at_rest_every", l.cfg.Poll), slog.Any("because", errNoNotifications))
			return
		case err := <-broken:
			broken = nil // A nil channel is never ready, so only the first failure is logged.
			l.log.InfoContext(ctx, "relay lost its LISTEN connection: polling until it reconnects", slog.Any("error", err))
		}
	}
}
