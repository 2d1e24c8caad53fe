package control

import "context"

type countLimitKey struct{}

// WithCountLimit bounds the rows that the status of an inbox or an outbox counts, as a
// deadline bounds its time.
func WithCountLimit(ctx context.Context, rows int64) context.Context {
	return context.WithValue(ctx, countLimitKey{}, rows)
}

// CountLimit returns the limit that [WithCountLimit] has set, if that is lower than the caller's own.
// Otherwise it returns own.
func CountLimit(ctx context.Context, own int64) int64 {
	if rows, ok := ctx.Value(countLimitKey{}).(int64); ok {
		return min(rows, own)
	}
	return own
}
