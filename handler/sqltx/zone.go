package sqltx

import (
	"context"
	"database/sql/driver"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/txscope"
)

// GORM's pool can have another time zone than the handler's connection. Package gormtx then puts that zone
// into the context of its statements. All other statements, also those of the next message in a batch, keep
// the connection's own zone. The server reports each change of the setting, so equal zones cost nothing.

// zones has the two values of the setting TimeZone between which a [conn] switches.
type zones struct{ own, borrowed string }

// enterZone gives the transaction the zone of ctx, and returns that zone. It is nil for the connection's own.
func (c *conn) enterZone(ctx context.Context, tx pgx.Tx) (*txscope.Zone, error) {
	zone, err := txscope.ZoneOf(ctx)
	switch {
	case err != nil:
		return nil, control.RefuseStatement(c.handlerCtx, err)
	case zone == nil:
		return nil, c.leaveZone(ctx, tx)
	case c.zones.own == "":
		c.zones.own = tx.Conn().PgConn().ParameterStatus("TimeZone")
	}
	if zone.Setting != c.zones.borrowed { // the handler has repositories in several zones
		if err := c.leaveZone(ctx, tx); err != nil {
			return nil, err
		}
	}
	c.zones.borrowed = zone.Setting
	return zone, switchZone(ctx, tx, c.zones.own, c.zones.borrowed)
}

// leaveZone gives the transaction its own zone back.
func (c *conn) leaveZone(ctx context.Context, tx pgx.Tx) error {
	if c.zones.borrowed == "" {
		return nil
	}
	return switchZone(ctx, tx, c.zones.borrowed, c.zones.own)
}

// switchZone leaves any zone other than from, because the handler's own SQL has set that one. It also
// leaves a failed transaction alone, in which the next statement may be a rollback to a savepoint.
func switchZone(ctx context.Context, tx pgx.Tx, from, to string) error {
	pg := tx.Conn().PgConn()
	if from == to || pg.TxStatus() != 'T' || pg.ParameterStatus("TimeZone") != from {
		return nil
	}
	if _, err := tx.Exec(ctx, `SELECT pg_catalog.set_config('TimeZone', $1, true)`, to); err != nil {
		return fmt.Errorf("set the time zone %q: %w", to, err)
	}
	return nil
}

// inLocation returns a decoder that reads the clock time of a timestamp in location.
func inLocation(decode decoder, location *time.Location) decoder {
	return func(raw []byte) (driver.Value, error) {
		value, err := decode(raw)
		if t, finite := value.(time.Time); finite {
			value = time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), location)
		}
		return value, err
	}
}
