package control

import "context"

type countLimitKey struct{}

// WithCountLimit returns a context with which a query for the status of an inbox or an outbox stops counting
// at this number of rows. It bounds the query's work, as a deadline bounds its time.
func WithCountLimit(ctx context.Context, rows int64) context.Context {
	return context.WithValue(ctx, countLimitKey{}, rows)
}

// CountLimit returns the number of rows at which a status query stops counting. That is own, the query's
// usual limit, unless [WithCountLimit] has set a lower one.
func CountLimit(ctx context.Context, own int64) int64 {
	if rows, ok := ctx.Value(countLimitKey{}).(int64); ok {
		return min(rows, own)
	}
	return own
}
