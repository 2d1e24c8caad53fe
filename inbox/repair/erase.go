package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/inbox/internal/erasure"
	"github.com/semel-go/semel/schema"
)

// ErrInvalid is returned for a malformed [Erasure].
var ErrInvalid = errors.New("invalid request")

// Erasure names the person whose data [Store.Erase] removes. It needs a key or a text.
//
// # Examples of matches
//
//   - A short id, cus_1, matches tenant2:cus_1 and a timer named renew_cus_1. It is doubtful in
//     admin_cus_1, charge_cus_1 and a timer named renew_admin_cus_1. It does not match cus_10 or cus_1-2.
//   - A UUID or a long random id matches beside any punctuation, as in customer-UUID, but not inside
//     a longer word.
//   - An address, ann@example.com, matches Ann@Example.com, ann%40example.com and the message id
//     welcome:ann@example.com. It does not match jo.ann@example.com.
//   - A name, "Ann Lee", matches "ANN LEE" and "for Ann Lee". It is doubtful in "Mary Ann Lee" and
//     "Dear Ann Lee". It does not match "Ann Lee-Ray".
//   - A name without spaces, 王小明, matches between punctuation or spaces. It is doubtful inside a
//     sentence.
type Erasure struct {
	// Keys are compared with the keys of messages, timers and versions, the aggregate ids of events,
	// and the scopes of responses. A key such as cus_1 is also searched as a text. For that it needs at least
	// four letters or digits. It must contain a digit, "_" or "@", and must not be a number. A plain word
	// or number is only reported in [Erased.Similar], because it can occur in any person's data.
	//
	// A key also finds the calls that a handler made for a message with that key. Other calls are found only
	// by the search for texts.
	Keys []string

	// Texts are searched as whole words in all columns. Each needs at least four letters or digits,
	// or two Chinese or Korean characters. Case matters, except in an email address, a name of several words, or a UUID.
	// Such a name also matches its exact upper case: "Ali Kır" matches "ALI KIR" and "ALİ KIR", but not "Ali Kir".
	//
	// The characters "_-.+@" join words, so cus_1 does not match cus_10 or cus_1-2. Only a UUID or a
	// long random id matches beside any punctuation. See also [Erased.Doubtful].
	//
	// A value is searched as it is, and with the escapes of JSON, URLs, XML and HTML resolved up to three times.
	// Composed and combining accents match each other. Compressed, Base64 and quoted-printable content cannot
	// match, and neither can text that is not UTF-8.
	Texts []string

	// Only limits the erasure to these consumers, aggregate types and APIs. Empty means all.
	// It also limits the search for Texts.
	// It is required if a key is a number, because customer 42 and order 42 have the same key.
	// The same holds for a text that is a number of under 7 characters.
	// If no row belongs to one of these names, and [Erased.Excluded] has rows, Erase returns an error. The name
	// may be misspelled, and the excluded rows may be the ones that it was meant to select.
	Only []string

	// Apply makes the changes, which cannot be undone. Without it, [Store.Erase] only previews them.
	Apply bool

	// By names the operator in the audit. It may be empty, and must not match a key or a text.
	By string

	// Progress, if set, is called between transactions, with the current table and the number of all rows searched.
	// The table is empty while the erasure waits for running processes.
	Progress func(table string, rows int64)

	// Doubtful decides on the rows of [Erased.Doubtful]. Defaults to [ReportDoubtful].
	Doubtful DoubtPolicy
}

// DoubtPolicy says how an erasure treats a match that may be part of another person's id or name.
type DoubtPolicy int

const (
	// ReportDoubtful leaves such rows unchanged, and the erasure incomplete.
	ReportDoubtful DoubtPolicy = iota

	// KeepDoubtful says that they are about other people. They are reported in [Erased.Similar].
	KeepDoubtful

	// EraseDoubtful says that they are all about this person.
	EraseDoubtful
)

// Erased is the result of an erasure or of its preview.
type Erased struct {
	// Complete reports that the erasure was applied to its end, and that Unfinished, Unsearched and Doubtful are empty.
	Complete bool

	// Blanked counts the rows that lost their content, or would lose it.
	Blanked []ErasedRows

	// Unfinished counts the person's rows that are still needed or were locked. Follow their advice, and erase again.
	Unfinished []ErasedRows

	// Unsearched counts the encoded rows of any person that the store could not decode. See [Store.WithCodec].
	//
	// A call can be stored without the hash of its message's key. Only a text can find such a call.
	// If [Erasure.Texts] is empty, or has only ids that contain one of the keys, Unsearched also counts the
	// results of those calls. The Column of that element is key_hash.
	Unsearched []ErasedRows

	// Kept counts the matches in columns that an erasure never changes, such as the scope of a response.
	Kept []ErasedRows

	// Similar counts the unchanged rows with a word that resembles a text, such as cus_1-2 or CUS_1.
	// Its examples are those words, so keep them out of logs. If one means the same person, add it to the texts.
	Similar []ErasedRows

	// Excluded counts the matching rows that [Erasure.Only] has left out.
	Excluded []ErasedRows

	// Matches is set only in a preview. It has an element for each distinct match in a table. The only example
	// of an element quotes the match with the words around it, so keep the examples out of logs.
	// Once there are 200 elements, rows with further matches are counted without a quote.
	Matches []ErasedRows

	// Doubtful quotes, in the same form, the unchanged rows whose match may be part of another person's id or name.
	// Examples are admin_user_12 for user_12, and "Mary Ann Lee" for "Ann Lee".
	// Add those that mean the person to [Erasure.Texts], and decide on the rest with [Erasure.Doubtful].
	Doubtful []ErasedRows
}

// ErasedRows counts some rows of one table.
type ErasedRows struct {
	// Column is set only in [Erased.Kept] and [Erased.Unsearched]. Of names the rows' consumer, aggregate type or API, if they have one.
	Table, Column, Of string

	// Count can be too high in a preview and for unfinished rows, if the person has over 100,000 rows.
	Count int64

	// Examples has up to three ids, as the command semel takes them.
	Examples []string

	// Advice is set only in [Erased.Unfinished] and [Erased.Unsearched]. It is for operators, and its wording may change.
	Advice string
}

// Erase removes a person's data from the tables of one schema. It blanks each finished row that
// names the person, even if that row also names others. If a message's key or id names the person,
// it also blanks that message's record, dead letter, calls and activity. Events must match by themselves.
//
// Check [Erased.Complete] as well as the error. If payloads are encrypted, pass their codec to
// [Store.WithCodec].
//
// It deletes no row, so a redelivery of a message stays a duplicate for as long as before. A dead letter
// can no longer be reopened, and the result of a call gives calls.ErrNotKept. A repeated API request
// gets its original status without headers or body. It gets 422 if its body differs from that of the first
// request, even if idempotency.Config.Fingerprint would have recognised it as a repeat.
//
// Blanking an event updates its row. If you replicate the outbox through a PostgreSQL publication
// that includes updates, its subscribers receive the blanked event. The publications of the relay
// and of docs/guides/debezium.md include only inserts.
//
// Erase reads every row once, in short transactions and bounded memory. It is safe beside running
// consumers and relays, but may miss rows that they write meanwhile. It can be cancelled and
// repeated. Consumers and relays keep their recent activity in memory, and it can name the person.
// With Apply, Erase waits until they have written that activity, usually 13 seconds and at most 35.
// Give ctx enough time for that. Erase writes one decision to the audit log when it starts, and one
// with the counts when it finishes. Neither contains keys or texts.
//
// The error wraps [ErrInvalid] for an unusable e, and schema.ErrForbidden if the role lacks a privilege
// of the tables' owner. With any other error, the result counts the work done so far.
func (s Store) Erase(ctx context.Context, db DB, e Erasure) (Erased, error) {
	cfg := erasure.Config{
		Schema: cmp.Or(s.schema, schema.Default), Codec: s.codec,
		Keys: e.Keys, Texts: e.Texts, Only: e.Only, Apply: e.Apply, By: e.By, Progress: e.Progress,
		KeepsDoubtful: e.Doubtful == KeepDoubtful, ErasesDoubtful: e.Doubtful == EraseDoubtful,
	}
	if e.Doubtful < ReportDoubtful || e.Doubtful > EraseDoubtful {
		return Erased{}, fmt.Errorf("erase: %w: Doubtful is %d; it must be ReportDoubtful, KeepDoubtful or EraseDoubtful", ErrInvalid, e.Doubtful)
	}
	if err := cfg.Check(); err != nil {
		return Erased{}, fmt.Errorf("erase: %w: %w", ErrInvalid, err)
	}
	report, err := erasure.Run(ctx, db, cfg)
	erased := Erased{
		Blanked: rowsOf(report.Blanked), Unfinished: rowsOf(report.Unfinished), Unsearched: rowsOf(report.Unsearched),
		Kept: rowsOf(report.Kept), Similar: rowsOf(report.Similar), Excluded: rowsOf(report.Excluded), Doubtful: rowsOf(report.Doubtful),
	}
	if !e.Apply {
		erased.Matches = rowsOf(report.Matches)
	}
	if err != nil {
		return erased, fmt.Errorf("erase: %w", err)
	}
	erased.Complete = e.Apply && len(erased.Unfinished)+len(erased.Unsearched)+len(erased.Doubtful) == 0
	return erased, nil
}

func rowsOf(groups erasure.Groups) (rows []ErasedRows) {
	for _, g := range groups {
		rows = append(rows, ErasedRows(g))
	}
	return rows
}
