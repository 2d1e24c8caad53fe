package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/inbox"
)

const (
	batchCheck = "batches"

	// manyWaiting is the smallest backlog for which batches are recommended.
	manyWaiting = 1000
)

// InboxBacklogs recommends batches to consumers whose workers have many ready messages.
func InboxBacklogs(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	if !slices.ContainsFunc(consumers, Consumer.couldBatch) {
		return nil
	}
	status, err := inbox.NewStore(schemaName).Status(ctx, db)
	if err != nil {
		return []Finding{backlogUnknown("", err, "let this role read inbox_messages")}
	}
	var findings []Finding
	for _, s := range status.Consumers {
		if i := slices.IndexFunc(consumers, func(c Consumer) bool { return c.Name == s.Consumer }); i >= 0 && s.Taken > 0 {
			findings = append(findings, consumers[i].recommendBatches(s.Ready, "the inbox")...)
		}
	}
	return findings
}

// Lags is the subset of [kadm.Client] that [GroupBacklogs] uses.
type Lags interface {
	Lag(ctx context.Context, groups ...string) (kadm.DescribedGroupLags, error)
}

// GroupBacklogs recommends batches to consumers whose group has members and a large lag.
// An empty group means the name of the consumer.
func GroupBacklogs(ctx context.Context, kafka Lags, group string, consumers []Consumer) []Finding {
	var findings []Finding
	for _, c := range consumers {
		if !c.couldBatch() {
			continue
		}
		name := cmp.Or(group, c.Name)
		lags, err := kafka.Lag(ctx, name)
		if err != nil {
			findings = append(findings, backlogUnknown(name, err, "grant DESCRIBE on the group and its topics"))
		} else if lag := lags[name]; len(lag.Members) > 0 {
			findings = append(findings, c.recommendBatches(lag.Lag.Total(), "the topics of group "+name)...)
		}
	}
	return findings
}

// backlogUnknown is not a failed check, because the guarantee does not depend on batches.
func backlogUnknown(object string, err error, do string) Finding {
	return Finding{Check: batchCheck, Object: object, Level: NotChecked, Found: err.Error(), Why: "the backlog is not known", Do: do}
}

func (c Consumer) couldBatch() bool { return c.Settings.MaxBatch == 1 }

func (c Consumer) recommendBatches(waiting int64, where string) []Finding {
	if !c.couldBatch() || waiting < manyWaiting {
		return nil
	}
	return []Finding{{
		Check: batchCheck, Consumer: c.Name, Level: Warning,
		Found: fmt.Sprintf("%d messages wait in %s, and Config.MaxBatch is 1", waiting, where),
		Why:   "each message has its own commit, which limits the rate of fast handlers",
		Do:    "set Config.MaxBatch to 10, unless a handler uses SET LOCAL (tenant, role) or needs its own now(): a batch shares both",
	}}
}
