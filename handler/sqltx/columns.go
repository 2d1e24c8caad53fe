package sqltx

import (
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// The methods in this file describe the columns of a result to database/sql, as pgx's driver stdlib does.

// A type modifier encodes the numbers in varchar(10) or numeric(10, 2).
const (
	noModifier = -1

	// modifierOffset is added to the modifier of character types and numeric.
	modifierOffset = 4

	// scaleMask selects the scale. All its bits are set if a time type has the
	// default scale.
	scaleMask = 0xffff

	defaultTimeScale = 6
)

// Columns implements [driver.Rows].
func (r *rows) Columns() []string {
	names := make([]string, len(r.fields))
	for i, field := range r.fields {
		names[i] = field.Name
	}
	return names
}

// ColumnTypeDatabaseTypeName returns the name of the type, or its OID if pgx does not know it.
func (r *rows) ColumnTypeDatabaseTypeName(i int) string {
	oid := r.fields[i].DataTypeOID
	name := strconv.FormatUint(uint64(oid), 10)
	_ = r.conn.use(func(tx pgx.Tx) error { // Next reports the error
		if known, ok := tx.Conn().TypeMap().TypeForOID(oid); ok {
			name = strings.ToUpper(known.Name)
		}
		return nil
	})
	return name
}

// ColumnTypeLength implements [driver.RowsColumnTypeLength].
func (r *rows) ColumnTypeLength(i int) (length int64, ok bool) {
	modifier := int64(r.fields[i].TypeModifier)
	switch r.fields[i].DataTypeOID {
	case pgtype.TextOID, pgtype.ByteaOID, pgtype.VarcharOID, pgtype.BPCharOID:
		length = modifier - modifierOffset
	case pgtype.VarbitOID:
		length = modifier
	default:
		return 0, false
	}
	if modifier == noModifier {
		return math.MaxInt64, true
	}
	return length, true
}

// ColumnTypePrecisionScale implements [driver.RowsColumnTypePrecisionScale].
func (r *rows) ColumnTypePrecisionScale(i int) (precision, scale int64, ok bool) {
	modifier := int64(r.fields[i].TypeModifier)
	switch r.fields[i].DataTypeOID {
	case pgtype.NumericOID:
		if modifier != noModifier {
			modifier -= modifierOffset
			return modifier >> 16, modifier & scaleMask, true // the precision is in the upper 16 bits
		}
	case pgtype.TimestampOID, pgtype.TimestamptzOID, pgtype.TimeOID, pgtype.TimetzOID, pgtype.IntervalOID:
		scale = modifier & scaleMask
		if scale == scaleMask {
			scale = defaultTimeScale
		}
		return 0, scale, true
	}
	return 0, 0, false
}

// ColumnTypeScanType implements [driver.RowsColumnTypeScanType].
func (r *rows) ColumnTypeScanType(i int) reflect.Type {
	switch r.fields[i].DataTypeOID {
	case pgtype.BoolOID:
		return reflect.TypeFor[bool]()
	case pgtype.ByteaOID:
		return reflect.TypeFor[[]byte]()
	case pgtype.Int2OID:
		return reflect.TypeFor[int16]()
	case pgtype.Int4OID:
		return reflect.TypeFor[int32]()
	case pgtype.Int8OID:
		return reflect.TypeFor[int64]()
	case pgtype.Float4OID:
		return reflect.TypeFor[float32]()
	case pgtype.Float8OID, pgtype.NumericOID:
		return reflect.TypeFor[float64]()
	case pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID:
		return reflect.TypeFor[time.Time]()
	}
	return reflect.TypeFor[string]()
}
