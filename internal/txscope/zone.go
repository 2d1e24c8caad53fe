package txscope

import (
	"context"
	"time"
)

// Zone is the time zone of a repository's pool. A handler's connection belongs to another pool, and must
// imitate it, or the values of timestamp columns would shift.
type Zone struct {
	// Setting is PostgreSQL's setting TimeZone.
	Setting string

	// Location is the zone in which the driver reads a timestamp.
	Location *time.Location
}

// ZoneFunc returns the zone of a pool. It may have to ask the database.
type ZoneFunc func(context.Context) (*Zone, error)

type zoneKey struct{}

// WithZone returns a context whose statements run in the zone of f, if they use a handler's *sql.Tx.
func WithZone(ctx context.Context, f ZoneFunc) context.Context {
	return context.WithValue(ctx, zoneKey{}, f)
}

// ZoneOf returns the zone of the statements of ctx, or nil if they keep the zone of their connection.
func ZoneOf(ctx context.Context) (*Zone, error) {
	if f, ok := ctx.Value(zoneKey{}).(ZoneFunc); ok {
		return f(ctx)
	}
	return nil, nil //nolint:nilnil // no zone is a result
}
