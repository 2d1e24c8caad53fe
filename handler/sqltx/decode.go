package sqltx

import (
	"database/sql/driver"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// binaryFormats lists the types that have a Go type in database/sql. All others
// arrive as text, which a sql.Scanner expects.
var binaryFormats = pgx.QueryResultFormatsByOID{
	pgtype.BoolOID:        pgx.BinaryFormatCode,
	pgtype.ByteaOID:       pgx.BinaryFormatCode,
	pgtype.Int2OID:        pgx.BinaryFormatCode,
	pgtype.Int4OID:        pgx.BinaryFormatCode,
	pgtype.Int8OID:        pgx.BinaryFormatCode,
	pgtype.Float4OID:      pgx.BinaryFormatCode,
	pgtype.Float8OID:      pgx.BinaryFormatCode,
	pgtype.CIDOID:         pgx.BinaryFormatCode,
	pgtype.OIDOID:         pgx.BinaryFormatCode,
	pgtype.XIDOID:         pgx.BinaryFormatCode,
	pgtype.DateOID:        pgx.BinaryFormatCode,
	pgtype.TimestampOID:   pgx.BinaryFormatCode,
	pgtype.TimestamptzOID: pgx.BinaryFormatCode,
}

// decoder converts a value other than NULL to the type that pgx's stdlib returns.
type decoder func(raw []byte) (driver.Value, error)

func newDecoder(types *pgtype.Map, field pgconn.FieldDescription) decoder {
	switch field.DataTypeOID {
	case pgtype.BoolOID:
		return decodeAs(types, field, unchanged[bool])
	case pgtype.ByteaOID, pgtype.JSONOID, pgtype.JSONBOID, pgtype.XMLOID:
		return decodeAs(types, field, unchanged[[]byte])
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID:
		return decodeAs(types, field, unchanged[int64])
	case pgtype.Float4OID:
		return decodeAs(types, field, func(f float32) (driver.Value, error) { return float64(f), nil })
	case pgtype.Float8OID:
		return decodeAs(types, field, unchanged[float64])
	case pgtype.CIDOID, pgtype.OIDOID, pgtype.XIDOID:
		return decodeAs(types, field, pgtype.Uint32.Value)
	case pgtype.DateOID:
		return decodeAs(types, field, pgtype.Date.Value)
	case pgtype.TimestampOID:
		return decodeAs(types, field, pgtype.Timestamp.Value)
	case pgtype.TimestamptzOID:
		return decodeAs(types, field, pgtype.Timestamptz.Value)
	}
	return decodeAs(types, field, unchanged[string])
}

// decodeAs returns a decoder that lets pgx scan the column into a T, and then calls convert.
func decodeAs[T any](types *pgtype.Map, field pgconn.FieldDescription, convert func(T) (driver.Value, error)) decoder {
	var value T
	plan := types.PlanScan(field.DataTypeOID, field.Format, &value)
	return func(raw []byte) (driver.Value, error) {
		if err := plan.Scan(raw, &value); err != nil {
			return nil, err
		}
		return convert(value)
	}
}

func unchanged[T any](value T) (driver.Value, error) { return value, nil }
