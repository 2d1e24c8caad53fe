package dedupstore

import "strings"

// Form selects a version of the claim. Its fields are the conditions of the template queries/claim_timed.sql.
// Each of the last four adds work to the claim, which would otherwise need a statement of its own.
type Form struct {
	// HasRow is set if the caller already holds the message, for a retry or a replay. Its id is in
	// processed_messages, so the claim takes over that record if its outcome is stored or dead.
	HasRow bool

	// RemovesRow is set if the DELETE of the message's inbox row follows in the same round trip. The claim then
	// turns enable_seqscan off, so that the DELETE does not scan the whole table. It requires HasRow.
	RemovesRow bool

	// LocksKey is set if the claim first takes the advisory lock $9, the handler lock of the message's key.
	LocksKey bool

	// ChecksBacklog adds a last column, which names the backlog in which an earlier message of the same key waits.
	// $10 is the hash of that key, and $11 the message's seq. It requires LocksKey.
	ChecksBacklog bool

	// YieldsKey keeps the claim from waiting for the handler lock if the key has an earlier row in the inbox. It adds
	// a last column, which is true if the transaction lacks that lock, and so must not run the handler. $10 and $11
	// are as above. It requires HasRow and LocksKey, and excludes the other fields.
	YieldsKey bool
}

// expand returns the lines of the template that belong to f. A line --#if with a field's name begins a
// condition, which may have an --#else, and ends with --#end. Conditions do not nest. These lines are SQL comments,
// so that the replacement of the schema's name skips them.
//
// Package text/template would keep the linker from dropping the unused methods of users' programs.
func (f Form) expand(template string) string {
	fields := map[string]bool{
		"HasRow": f.HasRow, "RemovesRow": f.RemovesRow, "LocksKey": f.LocksKey, "ChecksBacklog": f.ChecksBacklog, "YieldsKey": f.YieldsKey,
	}
	var sql strings.Builder
	keeps := true
	for line := range strings.Lines(template) {
		switch word, field, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "--#if":
			keeps = fields[field]
		case word == "--#else":
			keeps = !keeps
		case word == "--#end":
			keeps = true
		case word != "--#" && keeps:
			sql.WriteString(line)
		}
	}
	if f.ChecksBacklog { // these statements end with the column's parenthesis
		return strings.TrimSpace(sql.String())
	}
	return sql.String()
}

// expandAll returns the statement of each valid form.
func expandAll(template string) map[Form]string {
	yielding := Form{HasRow: true, LocksKey: true, YieldsKey: true}
	claims := map[Form]string{yielding: yielding.expand(template)}
	for _, f := range []Form{{}, {HasRow: true}, {HasRow: true, RemovesRow: true}} {
		claims[f] = f.expand(template)
		f.LocksKey = true
		claims[f] = f.expand(template)
		f.ChecksBacklog = true
		claims[f] = f.expand(template)
	}
	return claims
}
