// Package pgscan reads the results of queries. [All], [One], [Each] and [Into] run a query
// and scan its rows. The scan targets do not depend on the settings of a session.
//
// In the query modes exec and simple_protocol, PostgreSQL sends every value as text.
// DateStyle, IntervalStyle and bytea_output change that text, and pgx reads only their
// defaults. The sessions belong to the application, so Semel cannot change the settings.
//
// A query therefore returns a time as timestamptz_send(x), an interval as
// interval_send(x), and a fraction as numeric, which ignores extra_float_digits.
package pgscan

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Time returns the target for a column timestamptz_send(x).
func Time(t *pgtype.Timestamptz) any { return timeTarget{t} }

// FiniteTime is [Time] for a column that is never NULL or infinite.
func FiniteTime(t *time.Time) any { return finiteTimeTarget{t} }

// Interval returns the target for a column interval_send(x).
func Interval(i *pgtype.Interval) any { return intervalTarget{i} }

// postgresEpoch is 2000-01-01 UTC in Unix seconds.
const postgresEpoch = 946_684_800

// timeTarget reads the binary form of a timestamptz: the microseconds since postgresEpoch, in 8 bytes.
// The highest and the lowest number stand for the two infinities.
//
// pgtype's codec would move its target to the heap, which costs each claim an allocation in [Stamp].
type timeTarget struct{ to *pgtype.Timestamptz }

func (t timeTarget) ScanText(text pgtype.Text) error { return scanText(t, text) }

func (t timeTarget) ScanBytes(src []byte) error {
	*t.to = pgtype.Timestamptz{Valid: src != nil}
	if src == nil {
		return nil
	}
	if len(src) != 8 {
		return fmt.Errorf("read a time: got %d bytes, want 8", len(src))
	}
	switch micros := int64(binary.BigEndian.Uint64(src)); micros {
	case math.MaxInt64:
		t.to.InfinityModifier = pgtype.Infinity
	case math.MinInt64:
		t.to.InfinityModifier = pgtype.NegativeInfinity
	default:
		t.to.Time = time.Unix(postgresEpoch+micros/1e6, micros%1e6*1e3)
	}
	return nil
}

type finiteTimeTarget struct{ to *time.Time }

func (t finiteTimeTarget) ScanText(text pgtype.Text) error { return scanText(t, text) }

func (t finiteTimeTarget) ScanBytes(src []byte) error {
	var read pgtype.Timestamptz
	err := timeTarget{&read}.ScanBytes(src)
	*t.to = read.Time
	return err
}

type intervalTarget struct{ to *pgtype.Interval }

func (t intervalTarget) ScanText(text pgtype.Text) error { return scanText(t, text) }

func (t intervalTarget) ScanBytes(src []byte) error {
	return pgtype.IntervalCodec{}.PlanScan(nil, pgtype.IntervalOID, pgtype.BinaryFormatCode, t.to).Scan(src, t.to)
}

// scanText decodes a bytea that has arrived as text, and passes its bytes to target. The results of
// timestamptz_send and interval_send have the type bytea.
func scanText(target pgtype.BytesScanner, text pgtype.Text) error {
	var b bytea
	if err := b.ScanText(text); err != nil {
		return err
	}
	return target.ScanBytes(b)
}
