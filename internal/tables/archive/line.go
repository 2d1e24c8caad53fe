package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Row is an outbox row as the archive stores it: one line of JSON. It has all columns except shard,
// which the database computes. NULL values are omitted. A payload that a codec has encoded stays
// encoded, and the last header names its key. A time is a [stamp], and bytes are a [blob].
//
// Fields are written in this order, so a row always produces the same line.
type Row struct {
	Seq           int64     `json:"seq"`
	ID            uuid.UUID `json:"id"`
	AggregateType string    `json:"aggregatetype"`
	AggregateID   string    `json:"aggregateid"`
	Type          string    `json:"type"`
	Version       *int64    `json:"version,omitzero"`
	CreatedAt     stamp     `json:"created_at,omitzero"`
	PublishedAt   stamp     `json:"published_at,omitzero"`
	DiscardedAt   stamp     `json:"discarded_at,omitzero"`
	OccurredAt    stamp     `json:"occurred_at,omitzero"`
	ContentType   *string   `json:"content_type,omitzero"`
	CorrelationID *string   `json:"correlation_id,omitzero"`
	CausationID   *string   `json:"causation_id,omitzero"`
	Source        *string   `json:"source,omitzero"`
	Payload       blob      `json:"payload,omitzero"`
	HeaderNames   []*string `json:"header_names,omitzero"`
	HeaderValues  []blob    `json:"header_values,omitzero"`
	HeaderTags    *string   `json:"header_tags,omitzero"`
	Attempts      int32     `json:"attempts"`
	LastError     *string   `json:"last_error,omitzero"`
	FirstFailedAt stamp     `json:"first_failed_at,omitzero"`
	NextAttemptAt stamp     `json:"next_attempt_at,omitzero"`
	QuarantinedAt stamp     `json:"quarantined_at,omitzero"`
	LeaseEpoch    *int64    `json:"lease_epoch,omitzero"`
	LeaseAttempts int32     `json:"lease_attempts"`
}

// scan reads a row of queries/archive_load.sql.
func (r *Row) scan(rows pgx.Rows, version *rowVersion) error {
	var values [][]byte
	err := rows.Scan(
		&version.ctid, &version.xmin, &r.Seq, &r.ID, &r.AggregateType, &r.AggregateID, &r.Type, &r.Version,
		pgscan.Time(&r.CreatedAt.Timestamptz), pgscan.Time(&r.PublishedAt.Timestamptz), pgscan.Time(&r.DiscardedAt.Timestamptz),
		pgscan.Time(&r.OccurredAt.Timestamptz), &r.ContentType, &r.CorrelationID, &r.CausationID, &r.Source,
		pgscan.Bytes((*[]byte)(&r.Payload)), &r.HeaderNames, pgscan.BytesArray(&values), &r.HeaderTags, &r.Attempts, &r.LastError,
		pgscan.Time(&r.FirstFailedAt.Timestamptz), pgscan.Time(&r.NextAttemptAt.Timestamptz),
		pgscan.Time(&r.QuarantinedAt.Timestamptz), &r.LeaseEpoch, &r.LeaseAttempts,
	)
	if values != nil {
		r.HeaderValues = make([]blob, len(values))
		for i, v := range values {
			r.HeaderValues[i] = v
		}
	}
	version.id = r.ID
	return err
}

// args are the parameters of queries/archive_restore.sql.
func (r *Row) args() []any {
	var values [][]byte
	if r.HeaderValues != nil {
		values = make([][]byte, len(r.HeaderValues))
		for i, v := range r.HeaderValues {
			values[i] = v
		}
	}
	return []any{
		r.Seq, r.ID, r.AggregateType, r.AggregateID, r.Type, r.Version,
		r.CreatedAt, r.PublishedAt, r.DiscardedAt, r.OccurredAt, r.ContentType, r.CorrelationID, r.CausationID, r.Source,
		[]byte(r.Payload), r.HeaderNames, values, r.HeaderTags, r.Attempts, r.LastError,
		r.FirstFailedAt, r.NextAttemptAt, r.QuarantinedAt, r.LeaseEpoch, r.LeaseAttempts,
	}
}

// archivedColumns are the columns that a line has.
func archivedColumns() (names []string) {
	for row, i := reflect.TypeFor[Row](), 0; i < row.NumField(); i++ {
		name, _, _ := strings.Cut(row.Field(i).Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}

// line encodes the row, including the final newline.
func (r *Row) line() ([]byte, error) {
	text, err := plainJSON(r)
	if err != nil {
		return nil, fmt.Errorf("encode event %s as a line: %w", r.ID, err)
	}
	return append(withChecksum(text), '\n'), nil
}

// readLine decodes the result of [Row.line] without its newline. Any
// changed byte is an error.
func readLine(line []byte) (*Row, error) {
	r := &Row{}
	if err := verifyAndDecode(line, r); err != nil {
		return nil, err
	}
	if !r.PublishedAt.Valid && !r.DiscardedAt.Valid {
		return nil, fmt.Errorf("event %s is still to be published and cannot be in an archive", r.ID)
	}
	return r, nil
}

// Each line ends with its own checksum of 8 hexadecimal digits, which shows where a file is damaged.
// The hash of the whole file shows only that it is damaged.
const (
	checksumBegin = `,"crc32c":"`
	checksumEnd   = `"}`
	checksumSize  = len(checksumBegin) + 8 + len(checksumEnd)
)

// withChecksum adds a last field to a JSON object, with the checksum of all bytes before that field.
func withChecksum(object []byte) []byte {
	open := object[:len(object)-1] // without }
	return fmt.Appendf(open, "%s%08x%s", checksumBegin, checksum(open), checksumEnd)
}

// verifyAndDecode checks the field that [withChecksum] has added, and decodes the other fields into v.
func verifyAndDecode(line []byte, v any) error {
	cut := len(line) - checksumSize
	if cut < 0 {
		return errors.New("data is truncated")
	}
	open := line[:cut]
	if want := fmt.Sprintf("%s%08x%s", checksumBegin, checksum(open), checksumEnd); want != string(line[cut:]) {
		return errors.New("data is corrupt: checksum mismatch")
	}
	d := json.NewDecoder(bytes.NewReader(append(bytes.Clone(open), '}')))
	d.DisallowUnknownFields() // fields of a newer version would be lost
	return d.Decode(v)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
