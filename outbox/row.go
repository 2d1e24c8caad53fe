package outbox

import (
	"encoding/binary"
	"encoding/hex"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/msgrow"
)

// row is a validated event with its encoded payload.
type row struct {
	Event

	// stored is the payload for the table. It differs from Event.Payload only if the writer has a codec.
	stored msgrow.Payload
}

// args returns the parameters of queries/insert.sql.
func (r *row) args() []any {
	names, values, tags := r.arrays()
	return []any{
		r.ID, r.AggregateType, r.AggregateID, r.Type, null(r.Version), r.stored.Bytes, null(r.ContentType), nullTime(r.OccurredAt),
		null(r.CorrelationID), null(r.CausationID), null(r.Source), names, values, tags,
	}
}

// columns returns the parameters of queries/insert_many.sql: one array for each column.
func columns(rows []row) []any {
	n := len(rows)
	var (
		ids            = make([]string, n)
		aggregateTypes = make([]string, n)
		aggregateIDs   = make([]string, n)
		types          = make([]string, n)
		versions       = make([]*int64, n)
		payloads       = make([][]byte, n)
		contentTypes   = make([]*string, n)
		times          = make([]*time.Time, n)
		correlationIDs = make([]*string, n)
		causationIDs   = make([]*string, n)
		sources        = make([]*string, n)
		tags           = make([]*string, n)

		// The headers of all rows are concatenated in names and values. Row i has the
		// elements from[i] to to[i], which PostgreSQL counts from 1.
		from   = make([]int32, n)
		to     = make([]int32, n)
		names  = []string{}
		values = [][]byte{}
	)
	for i := range rows {
		r := &rows[i]
		ids[i] = r.ID
		aggregateTypes[i] = r.AggregateType
		aggregateIDs[i] = r.AggregateID
		types[i] = r.Type
		versions[i] = null(r.Version)
		payloads[i] = r.stored.Bytes
		contentTypes[i] = null(r.ContentType)
		times[i] = nullTime(r.OccurredAt)
		correlationIDs[i] = null(r.CorrelationID)
		causationIDs[i] = null(r.CausationID)
		sources[i] = null(r.Source)

		rowNames, rowValues, rowTags := r.arrays()
		tags[i] = rowTags
		from[i] = int32(len(names) + 1)
		names = append(names, rowNames...)
		values = append(values, rowValues...)
		to[i] = int32(len(names))
	}
	return []any{
		ids, aggregateTypes, aggregateIDs, types, versions, payloads, contentTypes, times,
		correlationIDs, causationIDs, sources, tags, from, to, names, values,
	}
}

// arrays returns the three header columns. An encoded payload adds one header, with the id of the codec's
// key. If there is no header at all, the columns are NULL. tags has one letter for each header, such as its
// AMQP type or msgrow.NoTag. It is NULL if no header has a tag.
func (r *row) arrays() (names []string, values [][]byte, tags *string) {
	if len(r.Headers) == 0 && !r.stored.Encoded {
		return nil, nil, nil
	}
	n := len(r.Headers)
	// The spare element is for the header of an encoded payload, which Mark appends below.
	names, values = make([]string, n, n+1), make([][]byte, n, n+1)
	letters, tagged := make([]byte, n), false
	for i, h := range r.Headers {
		names[i], values[i], letters[i] = h.Name, h.Value, msgrow.NoTag
		if msgrow.UsableTag(h.Tag) {
			letters[i], tagged = h.Tag, true
		}
	}
	text := ""
	if tagged {
		text = string(letters)
	}
	names, values, text = r.stored.Mark(names, values, text)
	return names, values, null(text)
}

// null stores the zero value, which means "not given", as NULL.
func null[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// nullTime stores the zero time as NULL. Unlike null, it ignores the time's location.
func nullTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// lockNumber returns the number of an aggregate's advisory lock: the first 8
// bytes of its hash. The SQL function outbox_lock computes the same number.
func lockNumber(parts ...string) int64 {
	return int64(binary.BigEndian.Uint64(msgrow.HashOf(append([]string{"semel.outbox"}, parts...)...)))
}

// sqlArgs is args for database/sql. It passes the header arrays in their text
// form, which every driver accepts.
func (r *row) sqlArgs() []any {
	args := r.args()
	names, values, _ := r.arrays()
	if names != nil { // The last three parameters are the headers' names, values and tags.
		args[len(args)-3], args[len(args)-2] = textArray(names), byteaArray(values)
	}
	return args
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func textArray(elements []string) string {
	quoted := make([]string, len(elements))
	for i, e := range elements {
		quoted[i] = `"` + arrayEscapes.Replace(e) + `"`
	}
	return "{" + strings.Join(quoted, ",") + "}"
}

func byteaArray(elements [][]byte) string {
	quoted := make([]string, len(elements))
	for i, e := range elements {
		quoted[i] = "NULL"
		if e != nil {
			quoted[i] = `"\\x` + hex.EncodeToString(e) + `"`
		}
	}
	return "{" + strings.Join(quoted, ",") + "}"
}
