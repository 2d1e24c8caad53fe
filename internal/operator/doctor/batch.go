package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/semel-go/semel/inbox"
)

const (
	batchCheck = "batches"

	// manyWaiting is the smallest backlog for which batches are recommended.
	manyWaiting = 1000
)

// InboxBacklogs recommends batches to consumers whose workers have many ready messages.
func InboxBacklogs(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	if !slices.ContainsFunc(consumers, Consumer.CouldBatch) {
		return nil
	}
	status, err := inbox.NewStore(schemaName).Status(ctx, db)
	if err != nil {
		return []Finding{BacklogUnknown("", err, "let this role read inbox_messages")}
	}
	var findings []Finding
	for _, s := range status.Consumers {
		if i := slices.IndexFunc(consumers, func(c Consumer) bool { return c.Name == s.Consumer }); i >= 0 && s.Taken > 0 {
			findings = append(findings, consumers[i].RecommendBatches(s.Ready, "the inbox")...)
		}
	}
	return findings
}

// BacklogUnknown returns the finding for a backlog that could not be read. It is
// not a failed check, because the guarantee does not depend on batches.
func BacklogUnknown(object string, err error, do string) Finding {
	return Finding{Check: batchCheck, Object: object, Level: NotChecked, Found: err.Error(), Why: "the backlog is not known", Do: do}
}

// CouldBatch reports whether c handles single messages and could use batches
// instead. A consumer that cannot use batches records a MaxBatch of zero.
func (c Consumer) CouldBatch() bool { return c.Settings.MaxBatch == 1 }

// RecommendBatches returns a warning if c could use batches and many messages wait
// for it. The text where names their place, such as "the inbox".
func (c Consumer) RecommendBatches(waiting int64, where string) []Finding {
	if !c.CouldBatch() || waiting < manyWaiting {
		return nil
	}
	return []Finding{{
		Check: batchCheck, Consumer: c.Name, Level: Warning,
		Found: fmt.Sprintf("%d messages wait in %s, and Config.MaxBatch is 1", waiting, where),
		Why:   "each message has its own commit, which limits the rate of fast handlers",
		Do:    "set Config.MaxBatch to 10, unless a handler uses SET LOCAL (tenant, role) or needs its own now(): a batch shares both",
	}}
}
