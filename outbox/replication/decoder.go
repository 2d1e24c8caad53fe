package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/semel-go/semel/internal/commitlog"
)

var errMalformed = errors.New("malformed replication message")

// decoder turns the messages of pgoutput, PostgreSQL's plugin for logical replication, into commits. It
// adds them to the feed, the queue from which the relay takes them. If it cannot list the events of a
// commit, it tells the feed, and the relay reads the table.
type decoder struct {
	schema string
	feed   *commitlog.Feed

	// outbox is nil until the server has described the table.
	outbox *layout

	// commit collects the events of the transaction that is being decoded.
	commit commitlog.Commit

	// unlisted is set if commit cannot list all events of the transaction.
	unlisted bool

	// The server streams a large transaction in parts, before it commits or aborts. inStream is set within
	// such a part. The decoder does not list the events of those transactions.
	inStream bool
}

// layout has the positions of the columns in a row of the outbox.
type layout struct {
	relation            uint32 // relation is the table's id in the messages.
	columns             int    // columns is the number of columns.
	id, kind, aggregate int    // These are the indexes of id, aggregatetype and aggregateid.
}

// decode handles one message. It returns a position before which all commits are
// decoded, or 0.
func (d *decoder) decode(data []byte) (pglogrepl.LSN, error) {
	if len(data) == 0 {
		return 0, errMalformed
	}
	if data[0] == pglogrepl.PrimaryKeepaliveMessageByteID {
		alive, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		return alive.ServerWALEnd, err
	}
	wal, err := pglogrepl.ParseXLogData(data[1:])
	if err != nil || data[0] != pglogrepl.XLogDataByteID || len(wal.WALData) == 0 {
		return 0, errMalformed
	}
	// pglogrepl allocates whatever length a row or a truncation states, so it gets none of them unchecked.
	switch pglogrepl.MessageType(wal.WALData[0]) {
	case pglogrepl.MessageTypeUpdate, pglogrepl.MessageTypeDelete, pglogrepl.MessageTypeTruncate:
		return 0, nil
	case pglogrepl.MessageTypeInsert:
		if d.inStream || d.unlisted {
			return 0, nil // The relay finds this transaction's events in the table, so parsing is not needed.
		}
		if !columnsFit(wal.WALData) {
			return 0, errMalformed
		}
	default:
	}
	msg, err := parse(wal.WALData, d.inStream)
	if err != nil {
		return 0, err
	}
	return d.apply(msg)
}

// columnsFit reports whether an insert outside a stream has as many bytes as its columns state.
func columnsFit(insert []byte) bool {
	const header, length = 8, 4 // the header has the type, the relation, a marker and the number of columns
	rest := insert[min(header, len(insert)):]
	for len(rest) > 0 {
		kind := rest[0]
		rest = rest[1:]
		if kind != pglogrepl.TupleDataTypeText && kind != pglogrepl.TupleDataTypeBinary {
			continue
		}
		if len(rest) < length || int64(binary.BigEndian.Uint32(rest)) > int64(len(rest)-length) {
			return false
		}
		rest = rest[length+binary.BigEndian.Uint32(rest):]
	}
	return true
}

// parse guards pglogrepl, which panics on some truncated messages.
func parse(data []byte, inStream bool) (msg pglogrepl.Message, err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return pglogrepl.ParseV2(data, inStream)
}

// apply handles a parsed message. For a commit it returns the position of the transaction's end, and else 0.
func (d *decoder) apply(msg pglogrepl.Message) (pglogrepl.LSN, error) {
	switch msg := msg.(type) {
	case *pglogrepl.RelationMessageV2:
		return 0, d.describe(&msg.RelationMessage)
	case *pglogrepl.BeginMessage:
		d.commit.XID = msg.Xid
	case *pglogrepl.InsertMessageV2:
		e, ok := d.outbox.event(&msg.InsertMessage)
		d.commit.Events = append(d.commit.Events, e)
		d.unlisted = !ok || len(d.commit.Events) > commitlog.MaxCommit
	case *pglogrepl.CommitMessage:
		if d.unlisted {
			d.feed.Skip()
		} else if len(d.commit.Events) > 0 {
			d.feed.Add(d.commit)
		}
		d.commit, d.unlisted = commitlog.Commit{}, false
		return msg.TransactionEndLSN, nil
	case *pglogrepl.StreamStartMessageV2:
		d.inStream = true
	case *pglogrepl.StreamStopMessageV2:
		d.inStream = false
	case *pglogrepl.StreamCommitMessageV2:
		d.feed.Skip()
		return msg.TransactionEndLSN, nil
	}
	return 0, nil
}

// describe finds the columns by name, so an added column changes nothing. The server
// also describes partitions, but sends their rows as those of the outbox.
func (d *decoder) describe(table *pglogrepl.RelationMessage) error {
	if table.Namespace != d.schema || table.RelationName != "outbox" {
		return nil
	}
	at := func(name string) int {
		return slices.IndexFunc(table.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
	}
	l := &layout{relation: table.RelationID, columns: len(table.Columns), id: at("id"), kind: at("aggregatetype"), aggregate: at("aggregateid")}
	if min(l.id, l.kind, l.aggregate) < 0 {
		return fmt.Errorf("the publication lacks id, aggregatetype or aggregateid: run DROP PUBLICATION %s", commitlog.Publication(d.schema))
	}
	d.outbox = l
	return nil
}

// event returns the id and the shard of an inserted row. It reports false for a row that does not match
// the layout. l may be nil.
func (l *layout) event(insert *pglogrepl.InsertMessage) (e commitlog.Event, ok bool) {
	if l == nil || insert.RelationID != l.relation || len(insert.Tuple.Columns) != l.columns {
		return e, false
	}
	row := insert.Tuple.Columns
	if len(row[l.id].Data) != len(e.ID) {
		return e, false
	}
	return commitlog.Event{ID: [16]byte(row[l.id].Data), Shard: commitlog.Shard(row[l.kind].Data, row[l.aggregate].Data)}, true
}
