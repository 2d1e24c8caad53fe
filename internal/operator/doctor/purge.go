package doctor

import (
	"context"
	"fmt"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

const purgeCheck = "purge"

// Purges reports consumers whose purge is overdue, or follows an inherited retention.
// The purge deletes the records of handled ids after the retention. It is overdue if it has not run for a
// day, and a record has been expired for a day.
func Purges(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	sql := sqlfiles.Load(queryFiles, schemaName)
	overdue := schema.Qualify(heapwalk.ExpandPurgeable(sql("purge_overdue"), "now() - $2::interval - interval '1 day'"), schemaName)
	var findings []Finding
	for _, c := range consumers {
		if c.Retention == 0 {
			continue // the retention is unknown, which the check Settings reports
		}
		if c.Settings.InheritsRetention() && c.Retention == c.Settings.Retention { // the operator has given no other
			findings = append(findings, inheritedRetention(c))
		}
		f := Finding{Check: purgeCheck, Consumer: c.Name, Level: OK, Found: "purging is off: ids are kept forever"}
		if c.Retention < 0 {
			findings = append(findings, f)
			continue
		}
		// recently is set if the consumer has purged in the last day. old is set if a record expired over a day ago.
		var recently, old bool
		if err := db.QueryRow(ctx, overdue, dedup.ConsumerID(c.Name), c.Retention).Scan(&recently, &old); err != nil {
			f = QueryFailed(purgeCheck, "", fmt.Errorf("find overdue records: %w", err))
			f.Consumer = c.Name
			findings = append(findings, f)
			continue
		}
		f.Found = "no record is overdue for purging"
		if recently {
			f.Found = "it has purged in the last day"
		}
		if old && !recently {
			f.Level = Warning
			f.Found = fmt.Sprintf("it has not purged for a day, and has records older than %s", Span(c.Retention+day))
			f.Why = "the table grows without limit; Process and dedup.Claim do not purge, nor does a role without the DELETE privilege"
			f.Do = "apply the output of semel migrate grants and run a consumer with Run or Work, or run nightly: semel inbox purge -yes"
		}
		findings = append(findings, f)
	}
	return findings
}

// inheritedRetention reports a retention that no running process may have asked for, such as that of a backfill.
func inheritedRetention(c Consumer) Finding {
	kept := "forever"
	if c.Retention > 0 {
		kept = "for " + Span(c.Retention)
	}
	return Finding{
		Check: purgeCheck, Consumer: c.Name, Level: Warning,
		Found: fmt.Sprintf("a process without Config.Retention keeps ids %s instead of its default of %s, because another process has recorded that time",
			kept, Span(c.Settings.DefaultRetention)),
		Why: "the longer time stays in force after that process has ended, so the table may grow more than you expect",
		Do:  "set Config.Retention to the time that you need, in every process",
	}
}
