package relay

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/jitter"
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

// Notify sends a notification.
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

// errNoNotifications makes a relay stop listening.
var errNoNotifications = errors.New("notifications are not delivered, for example behind a pooler in transaction mode")

// listener wakes the reader on each notification. The reader polls in any case.
type listener struct {
	*env
	written signal
}

// run listens until ctx ends.
func (l listener) run(ctx context.Context) {
	backoff := jitter.New(100*time.Millisecond, 30*time.Second)
	logged := false
	for ctx.Err() == nil {
		err := l.listenOnce(ctx, backoff.Reset)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errNoNotifications):
			l.log.InfoContext(ctx, "relay polls", slog.Duration("at_rest_every", l.cfg.Poll), slog.Any("because", err))
			return
		case !logged:
			logged = true
			l.log.InfoContext(ctx, "relay lost its LISTEN connection: polling until it reconnects", slog.Any("error", err))
		}
		sleep(ctx, backoff.NextBackOff())
	}
}

func (l listener) listenOnce(ctx context.Context, onListening func()) error {
	pooled, err := l.db.pool.Acquire(ctx)
	if err != nil {
		return fmt.Errorf("listen for new events: %w", err)
	}
	conn := pooled.Hijack() // A listening connection must not return to the pool.
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = conn.Close(ctx)
	}()
	channel := ChannelOf(l.cfg.Schema)
	b := &pgx.Batch{}
	b.Queue("LISTEN " + pgx.Identifier{channel}.Sanitize())
	if _, err := l.db.readOn(ctx, conn, b); err != nil {
		return fmt.Errorf("listen for new events: %w", err)
	}
	if err := l.checkNotifications(ctx, conn, channel); err != nil {
		return err
	}
	onListening()
	for {
		if _, err := conn.WaitForNotification(ctx); err != nil {
			return fmt.Errorf("listen for new events: %w", err)
		}
		l.written.send()
	}
}

// checkNotifications tests whether notifications are delivered. Both ends are on the run's
// server, so a former primary is not mistaken for a pooler.
func (l listener) checkNotifications(ctx context.Context, conn *pgx.Conn, channel string) error {
	word := rand.Text()
	b := &pgx.Batch{}
	b.Queue(notifySQL, channel, word)
	sending, stopSending := context.WithTimeout(ctx, l.cfg.StatementTimeout) // A new connection may first wait for a silent host.
	defer stopSending()
	if _, err := l.db.read(sending, b); err != nil {
		return fmt.Errorf("test notification delivery: %w", err)
	}
	waiting, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	for {
		got, err := conn.WaitForNotification(waiting)
		switch {
		case err == nil && got.Payload == word:
			return nil
		case err == nil:
			l.written.send()
		case ctx.Err() == nil && waiting.Err() != nil:
			return errNoNotifications
		default:
			return fmt.Errorf("test notification delivery: %w", err)
		}
	}
}
