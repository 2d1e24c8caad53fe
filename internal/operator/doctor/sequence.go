package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sequences"
)

const (
	sequenceCheck = "sequence"

	// sequenceTimeout is the default of a consumer's StatementTimeout, which bounds the same check.
	sequenceTimeout = 10 * time.Second
)

// Sequences checks the sequences that number the rows of Semel's tables. It reports a sequence that is behind
// the highest value in its table, as may happen after a restore. It also reports one whose CACHE setting
// gives out values out of order, and those that the role may not read. Otherwise it returns no finding.
func Sequences(ctx context.Context, db DB, schemaName string) []Finding {
	var all []sequences.Sequence
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) (err error) {
		all, err = sequences.Read(ctx, tx, schemaName, sequenceTimeout)
		return err
	})
	if err != nil {
		return []Finding{QueryFailed(sequenceCheck, "", err)}
	}
	var findings []Finding
	var unreadable []string
	for _, s := range all {
		if s.Reorders() {
			findings = append(findings, Finding{
				Check: sequenceCheck, Object: s.Table, Level: Problem, Found: fmt.Sprintf("the sequence of %s has CACHE %d", s.Table, s.Cache),
				Why: "each session draws its own range of values, so later rows overtake earlier ones",
				Do:  "run " + sequences.Uncache(s.Name),
			})
		}
		switch {
		case s.Behind():
			findings = append(findings, Finding{
				Check: sequenceCheck, Object: s.Table, Level: Problem, Found: s.String(),
				Why: "new rows would overtake the old ones or collide with them, so consumers do not start",
				Do:  "stop all writers, and run " + s.Repair,
			})
		case !s.Drawn.Valid && s.Highest > 0: // the table has rows, and the role may not read its sequence
			unreadable = append(unreadable, s.Table)
		}
	}
	if len(unreadable) > 0 {
		findings = append(findings, Finding{
			Check: sequenceCheck, Level: NotChecked, Found: "this role lacks permission to read the sequences of " + strings.Join(unreadable, ", "),
			Why: "after a restore or a move, a sequence may be behind its table",
			Do:  "apply the output of semel migrate grants",
		})
	}
	return findings
}
