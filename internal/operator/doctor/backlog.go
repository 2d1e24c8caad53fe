package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const (
	batchCheck = "batches"

	// manyWaiting is the smallest backlog that gets advice.
	manyWaiting = 1000

	// enoughConnections is the pool size that the programs in the manual use. With 0.5 ms per round trip,
	// such a pool handles 2.5 times as many messages as pgx's smallest default of 4.
	enoughConnections = 10
)

// InboxBacklogs warns of the settings that slow a consumer down, if many ready messages wait in its inbox.
func InboxBacklogs(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	if !slices.ContainsFunc(consumers, Consumer.CouldBeFaster) {
		return nil
	}
	status, err := inboxstore.New(schemaName).Status(ctx, db)
	if err != nil {
		return []Finding{BacklogUnknown("", err, "let this role read inbox_messages")}
	}
	var findings []Finding
	for _, s := range status.Consumers {
		// The advice is about speed, so it applies only while workers have taken messages.
		if i := slices.IndexFunc(consumers, func(c Consumer) bool { return c.Name == s.Consumer }); i >= 0 && s.Taken > 0 {
			findings = append(findings, consumers[i].AdviseOnBacklog(s.Ready, "the inbox")...)
		}
	}
	return findings
}

// BacklogUnknown returns the finding for a backlog that could not be read. It is
// not a failed check, because the guarantee does not depend on batches.
func BacklogUnknown(object string, err error, do string) Finding {
	return Finding{Check: batchCheck, Object: object, Level: NotChecked, Found: err.Error(), Why: "the backlog is not known", Do: do}
}

// CouldBeFaster reports whether c would get advice if it had a backlog.
func (c Consumer) CouldBeFaster() bool { return c.hasSmallPool() || c.couldBatch() }

// hasSmallPool reports whether a larger pool would let c run more handlers at once. It would not for a serial
// consumer, which runs only one. Nor would it if c has a pool for itself and leaves connections unused,
// because Config.Workers is then the limit.
func (c Consumer) hasSmallPool() bool {
	s := c.Settings
	if s.Ordering == control.SerialOrdering {
		return false
	}
	hasOwnPool := s.PoolID != "" && len(c.SamePool) == 0
	hasRoom := hasOwnPool && s.Workers < s.PoolSize-engineConns
	return s.PoolSize > 0 && s.PoolSize < enoughConnections && !hasRoom
}

// couldBatch reports whether c handles single messages and could use batches
// instead. A consumer that cannot use batches records a MaxBatch of zero.
func (c Consumer) couldBatch() bool { return c.Settings.MaxBatch == 1 }

// AdviseOnBacklog returns a warning for each setting that limits the rate of c, if many
// messages wait for it. The text where names their place, such as "the inbox".
func (c Consumer) AdviseOnBacklog(waiting int64, where string) []Finding {
	if waiting < manyWaiting {
		return nil
	}
	var findings []Finding
	if c.hasSmallPool() {
		findings = append(findings, Finding{
			Check: poolCheck, Consumer: c.Name, Level: Warning,
			Found: fmt.Sprintf("%d messages are waiting in %s; its pool has %d connections, and Config.Workers is %d",
				waiting, where, c.Settings.PoolSize, c.Settings.Workers),
			Why: "each handler needs a connection and mostly waits for the database, so the pool limits the rate",
			Do:  fmt.Sprintf("set pool_max_conns=%d or more in the pool's connection string; Config.Workers grows with it unless you set it", enoughConnections),
		})
	}
	if c.couldBatch() {
		findings = append(findings, Finding{
			Check: batchCheck, Consumer: c.Name, Level: Warning,
			Found: fmt.Sprintf("%d messages are waiting in %s, and Config.MaxBatch is 1", waiting, where),
			Why:   "each message has its own commit, which limits the rate of fast handlers",
			Do:    "set Config.MaxBatch to 10, unless a handler uses SET LOCAL (tenant, role) or needs its own now(): a batch shares both",
		})
	}
	return findings
}
