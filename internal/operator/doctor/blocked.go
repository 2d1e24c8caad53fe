package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
)

const blockedCheck = "blocked keys"

// BlockedKeys names the keys that are blocked, for each consumer with ordering Strict
// or ViaInbox. A key is blocked while its first message fails or is a dead letter. The keys that hold up
// the most messages come first.
func BlockedKeys(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	finder := blockedkeys.NewFinder(schemaName)
	var findings []Finding
	for _, c := range consumers {
		if o := c.Settings.Ordering; o != inbox.Strict.String() && o != inbox.ViaInbox.String() {
			continue
		}
		f := Finding{Check: blockedCheck, Level: OK, Found: "no failing or parked message has blocked its key for 5m"}
		keys, err := finder.List(ctx, db, dedup.ConsumerID(c.Name))
		switch {
		case err != nil:
			f = QueryFailed(blockedCheck, "", err)
		case keys.Total > 0:
			f.Level, f.Found = Warning, describeBlocked(keys.Worst, keys.Total)
			f.Why = "later messages of a blocked key wait for its first message"
			f.Do = "read the error with semel inbox show -seq N and fix the cause; then use semel inbox run-now, or replay or discard the dead letter; for call_unknown, first use semel calls resolve"
		}
		f.Consumer = c.Name
		findings = append(findings, f)
	}
	return findings
}

// describeBlocked lists the given keys, and counts the rest of total. For each key it names the seq of the
// blocking message, which is the number that semel inbox show -seq takes.
func describeBlocked(keys []blockedkeys.Key, total int) string {
	parts := make([]string, 0, len(keys)+1)
	for _, k := range keys {
		by := fmt.Sprintf("seq %d", k.Seq)
		if k.DeadLetterID != 0 {
			by += fmt.Sprintf(", dead letter %d", k.DeadLetterID)
		}
		if k.Behind == blockedkeys.MaxScanned {
			by += fmt.Sprintf(", blocking at least %d messages", k.Behind)
		} else if k.Behind > 0 {
			by += ", blocking " + display.Count(k.Behind, "message")
		}
		parts = append(parts, fmt.Sprintf("%.255q for %s (%s)", k.Key, Span(k.For), by))
	}
	if total > len(keys) {
		parts = append(parts, fmt.Sprintf("and %d more", total-len(keys)))
	}
	return strings.Join(parts, ", ")
}
