package relay

import (
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// HeaderAttempt has the number of the publish attempt.
const HeaderAttempt = "publish-attempt"

// eventRow holds the columns of queries/read.sql. It is reused for each row,
// and scan resets it so that events share no memory.
type eventRow struct {
	id       pgtype.UUID // id is scanned directly, whereas a uuid.UUID is converted through text.
	seq      int64
	version  int64
	shard    int16
	attempts int
	payload  []byte
	occurred pgtype.Timestamptz
	names    msgrow.Names // names and values are those of the headers.
	values   [][]byte
	targets  [17]any // targets has the destination of each column for Scan, which skips a nil one.
}

// These are the indexes of the text columns in queries/read.sql. [eventRow.scan] skips those columns, and
// [eventRow.event] takes them from the row's raw bytes.
const (
	kindColumn        = 3
	aggregateColumn   = 4
	typeColumn        = 5
	contentTypeColumn = 8
	correlationColumn = 10
	causationColumn   = 11
	sourceColumn      = 12
	tagsColumn        = 15
)

// scan reads a row. Most columns are usually NULL, and skipping them saves
// time.
func (f *eventRow) scan(rows pgx.Rows) error {
	*f = eventRow{targets: [...]any{
		&f.seq, &f.id, &f.shard, nil, nil, nil, &f.version, pgscan.Bytes(&f.payload), nil,
		pgscan.Time(&f.occurred), nil, nil, nil, &f.names, pgscan.BytesArray(&f.values), nil, &f.attempts,
	}}
	for i, value := range rows.RawValues() {
		if value == nil {
			f.targets[i] = nil
		}
	}
	return rows.Scan(f.targets[:]...)
}

// event builds the event of the scanned row. text has the raw bytes of the row's columns.
//
// The event's grant is left incomplete: it names only the lease that covers the event's shard. The reader
// later adds the epoch, the number that tells this relay's period of owning that lease from other periods.
func (f *eventRow) event(text [][]byte, interner interner) *event {
	e := &event{seq: f.seq, id: f.id, grant: lease.Grant{Lease: lease.Of(f.shard)}, size: len(f.payload)}
	for _, value := range f.values {
		e.size += len(value)
	}
	e.aggregate = blocked.Aggregate{Kind: interner.text(text[kindColumn]), ID: string(text[aggregateColumn])}

	// If a codec has encoded the payload, the last header names its key. Unmark removes that header.
	stored, names, values, tags := msgrow.Unmark(f.names, f.values, string(text[tagsColumn]))
	if stored.Encoded {
		e.encoded, e.encoded.Bytes = stored, f.payload
	}
	e.plain = handler.Message{
		ID:            e.id.String(),
		Type:          interner.text(text[typeColumn]),
		Key:           []byte(e.aggregate.ID),
		Version:       f.version,
		CorrelationID: string(text[correlationColumn]),
		CausationID:   string(text[causationColumn]),
		Source:        interner.text(text[sourceColumn]),
		ContentType:   interner.text(text[contentTypeColumn]),
		OccurredAt:    msgrow.UTC(f.occurred),
		Payload:       f.payload,
		Headers:       msgrow.EventHeaders(names, values, tags),
		Origin:        handler.Origin{Transport: "outbox", Topic: e.aggregate.Kind},
	}
	if f.attempts > 0 {
		e.plain.Headers = append(e.plain.Headers, handler.Header{Name: HeaderAttempt, Value: []byte(strconv.Itoa(f.attempts + 1))})
	}
	e.msg = &e.plain // The publisher gets msg. If the payload must be decoded, the sender replaces msg.
	return e
}

// interner keeps one copy of each recurring string, such as an event type, so that not every row
// allocates it again.
type interner map[string]string

// maxInterned and maxInternedSize (bytes) bound an interner, because event
// types may be unique or very long.
const (
	maxInterned     = 1000
	maxInternedSize = 255
)

func (w interner) text(raw []byte) string {
	if len(raw) > maxInternedSize {
		return string(raw)
	}
	word, ok := w[string(raw)]
	if !ok {
		if len(w) >= maxInterned {
			clear(w)
		}
		word = string(raw)
		w[word] = word
	}
	return word
}
