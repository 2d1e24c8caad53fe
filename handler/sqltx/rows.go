package sqltx

import (
	"cmp"
	"database/sql/driver"
	"fmt"
	"io"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/txscope"
)

// rows is the result of a query, as a [driver.Rows]. source may be used only inside [conn.locked].
type rows struct {
	conn   *conn
	source pgx.Rows

	// fields is a copy, because pgx reuses the descriptions' memory.
	fields []pgconn.FieldDescription

	// zone is nil unless the query has brought a time zone.
	zone *txscope.Zone

	// decoders has one decoder for each column. Next makes them at the first row.
	decoders []decoder

	// ahead is set while source is on the first row, which newRows has read and Next has not returned.
	ahead bool
}

// newRows reads the first row, because pgx reports most errors only then.
func newRows(c *conn, source pgx.Rows, zone *txscope.Zone) (driver.Rows, error) {
	ahead := source.Next()
	if err := source.Err(); err != nil {
		return nil, err
	}
	return &rows{conn: c, source: source, fields: slices.Clone(source.FieldDescriptions()), zone: zone, ahead: ahead}, nil
}

// Next implements [driver.Rows].
func (r *rows) Next(dest []driver.Value) error {
	return r.conn.use(func(tx pgx.Tx) (err error) {
		if r.ahead {
			r.ahead, r.decoders = false, make([]decoder, len(r.fields))
			for i, field := range r.fields {
				r.decoders[i] = newDecoder(tx.Conn().TypeMap(), field)
				if r.zone != nil && field.DataTypeOID == pgtype.TimestampOID {
					r.decoders[i] = inLocation(r.decoders[i], r.zone.Location)
				}
			}
		} else if !r.source.Next() {
			return cmp.Or(r.source.Err(), io.EOF)
		}
		for i, raw := range r.source.RawValues() {
			if raw == nil {
				dest[i] = nil
				continue
			}
			dest[i], err = r.decoders[i](raw)
			if err != nil {
				return fmt.Errorf("decode column %q: %w", r.fields[i].Name, err)
			}
		}
		return nil
	})
}

// Close implements [driver.Rows]. database/sql may call it in the background, when the query's context
// ends. So Close avoids [conn.use]: if a call through use is still running when the handler returns, the
// attempt fails, and such a Close is no fault of the handler.
func (r *rows) Close() error {
	return r.conn.locked(func(pgx.Tx) error {
		r.source.Close()
		return r.source.Err()
	})
}
