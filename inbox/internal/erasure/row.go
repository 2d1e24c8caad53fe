package erasure

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// An erasure reads rows in two ways: it scans a table in pages, and it looks rows up by their primary key or
// their message. This file searches each row that either read returns, and keeps only a verdict.

// row is the result of searching one row. Of the row's content, it holds only the quote of the best match:
// the matching text with the words around it.
type row struct {
	table *statements
	key   []string // key has the columns of the primary key, as text.
	owner string   // owner is the row's consumer, aggregate type or API.
	verdict

	// Only a lookup reads the remaining fields. example identifies the row in the report for the operator. free
	// reports that no consumer, relay or operator still needs the row's content, and that no other transaction
	// has locked the row.
	example string
	message message
	free    bool
}

// message is a consumer's id and a message's id, as text. id is empty if the row belongs to no message.
type message struct{ consumer, id string }

// verdict says how a row relates to the person whose data is erased.
//
// Each match has a [strength], of which there are three. A similar one is probably another word, and is only reported.
// A doubtful one may be this person or another, so an operator must decide. Only a certain one selects a row.
type verdict struct {
	// selected reports that the row is about the person, and ownsMessage that its whole message is.
	selected, ownsMessage bool

	// excluded reports that only Config.Only keeps the row from being selected.
	excluded bool

	// hasContent reports that the row has a value that an erasure would blank, that is, overwrite.
	hasContent bool

	// unsearched reports that a column is encoded, and could not be decoded.
	unsearched bool

	// needsText reports that the erasure may miss this row. It is a call that was stored without a
	// hash of its key, and the operator has given only keys. A text, such as a name, could still find the row.
	needsText bool

	// kept lists the columns that name the person, but that an erasure does not blank.
	kept []string

	// best is the strongest match of all columns. A column with the role label, such as an operator's name,
	// must not select its row. So only its similar matches count here.
	best match
}

// id identifies the row among those of all tables.
func (r *row) id() string { return r.table.name + "\x00" + strings.Join(r.key, "\x00") }

// each runs a page's query or a lookup's read, judges each row, and passes the result to f. The order of its
// scan targets is that of the columns in [newStatements].
func (r *run) each(ctx context.Context, q pgscan.Querier, t *statements, sql string, args []any, f func(row)) error {
	current := row{table: t, key: make([]string, len(t.primaryKey))}
	values, keyIDs := make([][]byte, len(t.columns)), make([][]byte, len(t.columns))
	var targets []any
	for i := range current.key {
		targets = append(targets, &current.key[i])
	}
	targets = append(targets, &current.owner)
	for i, c := range t.columns {
		targets = append(targets, pgscan.Bytes(&values[i]))
		if c.keyID != "" {
			targets = append(targets, pgscan.Bytes(&keyIDs[i]))
		}
	}
	if isLookup := sql == t.byKey.read || sql == t.byMessage.read; isLookup {
		targets = append(targets, &current.example, &current.message.consumer, &current.message.id, &current.free)
	}
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, targets, func() (err error) {
		found := current
		found.key = slices.Clone(current.key)
		found.verdict, err = r.judge(ctx, t.columns, values, keyIDs)
		// A row of an owner outside Config.Only is never erased. Its verdict says only whether Only has spared it.
		if len(r.Only) > 0 && found.owner != "" && !slices.Contains(r.Only, found.owner) {
			found.verdict = verdict{excluded: found.best.strength >= doubtful && found.hasContent}
		}
		f(found)
		return err
	})
	return err
}

// judge searches the values of one row. values[i] is the content of columns[i], and keyIDs[i] names the
// codec's key if that content is encoded. judge fails only if such a key is temporarily unavailable.
func (r *run) judge(ctx context.Context, columns []column, values, keyIDs [][]byte) (v verdict, err error) {
	var ofMessage match // the strongest match among the columns that select the whole message
	for i := range columns {
		c, value := &columns[i], values[i]
		if len(value) == 0 {
			continue
		}
		v.hasContent = v.hasContent || c.blank != ""
		value, err = msgrow.Payload{Bytes: value, KeyID: string(keyIDs[i]), Encoded: keyIDs[i] != nil}.Decode(ctx, r.Codec)
		if err != nil && msgrow.IsAway(err) {
			return verdict{}, err
		}
		v.unsearched = v.unsearched || err != nil
		if c.role == hashedKey && string(value) == unknownKey {
			v.needsText = !r.person.hasOwnText
		}

		m := r.person.findAs(c.role, value)
		if m.strength == doubtful {
			m.strength = r.strengthOfDoubts()
		}
		if c.role != label || m.strength == similar {
			v.best = v.best.or(m)
		}
		if c.role >= identity { // a match in these roles selects the whole message, see [role]
			ofMessage = ofMessage.or(m)
		}
		// A column without a blank value is never erased. One without a name only helps to select the row.
		if m.strength >= doubtful && c.blank == "" && c.name != "" {
			v.kept = append(v.kept, c.name)
		}
	}
	if ofMessage.strength == doubtful && v.best.strength == certain {
		// The row waits until an operator decides on the doubtful match, because it may be the only row that
		// leads to the other rows of its message.
		v.best = ofMessage
	}
	v.selected, v.ownsMessage = v.best.strength == certain, ofMessage.strength == certain
	return v, nil
}

// strengthOfDoubts applies the operator's decision to a doubtful match.
func (c *Config) strengthOfDoubts() strength {
	switch {
	case c.ErasesDoubtful:
		return certain
	case c.KeepsDoubtful:
		return similar
	}
	return doubtful
}
