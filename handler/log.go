package handler

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/provider/twopass"
	"github.com/semel-go/semel/internal/redact"
)

// Log returns a middleware that logs each run of a handler at debug level, with message id, type,
// duration and error. For a Kafka record without an id, it adds topic, partition and offset. It
// never logs the payload. A nil logger means [slog.Default]. Semel separately logs the consequence
// of a failure. The first pass of a [Prepared] handler is not logged.
func Log(logger *slog.Logger) Middleware {
	return func(next Func) Func {
		return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
			l := logger
			if l == nil {
				l = slog.Default()
			}
			if !l.Enabled(ctx, slog.LevelDebug) {
				return next(ctx, tx, msg)
			}
			start := time.Now()
			err := next(ctx, tx, msg)
			if twopass.Asked(ctx) {
				return err
			}
			id := msg.ID
			if cause := CauseFrom(ctx); id == "" && cause != nil {
				id = pgtype.UUID{Bytes: cause.MessageID, Valid: cause.MessageID != [16]byte{}}.String()
			}
			if from := msg.Origin; msg.ID == "" && from.Position != "" { // id is only a hash then
				l = l.With(slog.String("topic", from.Topic), slog.Int("partition", int(from.Partition)), slog.Int64("offset", from.Offset))
			}
			display.BoundedLogger(l).LogAttrs(ctx, slog.LevelDebug, "handler ran",
				slog.String("message_id", id), slog.String("message_type", msg.Type),
				slog.Duration("took", time.Since(start)), slog.Any("error", redact.URLs(err)))
			return err
		}
	}
}
