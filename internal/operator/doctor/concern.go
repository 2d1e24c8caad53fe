package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
)

// These checks show the concerns, the current problems that package health has found, in its words.
const (
	concernCheck = "concern"
	lossCheck    = "lost commits"
	blockedCheck = "blocked keys"
)

func (e *exam) judged() []Finding {
	o, err := e.cmd.Overview()
	if err != nil {
		return []Finding{QueryFailed(lossCheck, "", err), QueryFailed(concernCheck, "", err)}
	}
	var losses, others []Finding
	for i := range o.Concerns {
		switch c := &o.Concerns[i]; {
		case e.cmd.Consumer != "" && c.Consumer != "" && c.Consumer != e.cmd.Consumer:
		case c.Loss != nil && c.Kind != health.Deleted:
			losses = append(losses, lossFinding(c))
		default:
			others = append(others, concernFinding(c))
		}
	}
	if err := o.Err(health.PartLosses); err != nil {
		losses = []Finding{QueryFailed(lossCheck, "", err)}
	} else if len(losses) == 0 {
		losses = []Finding{{Check: lossCheck, Consumer: e.cmd.Consumer, Level: OK, Found: "no unresolved loss of database commits has been detected"}}
	}
	if len(o.Concerns) == 0 {
		others = []Finding{{Check: concernCheck, Level: OK, Found: "no action required"}}
	}
	for _, c := range e.consumers {
		if ordering := c.Settings.Ordering; ordering == inbox.Strict.String() || ordering == inbox.ViaInbox.String() {
			others = append(others, blockedFinding(o, c.Name))
		}
	}
	return append(losses, others...)
}

// concernFinding makes a concern that needs a person only a [Warning]. A [Problem] fails semel doctor, and so
// would stop the deploy that fixes the concern.
func concernFinding(c *health.Concern) Finding {
	f := Finding{Check: concernCheck, Object: string(c.Kind), Consumer: c.Consumer, Level: OK, Found: c.Summary()}
	if !c.Since.IsZero() {
		f.Found += " (since " + c.Since.UTC().Format(time.RFC3339) + ")"
	}
	if c.Error != "" {
		f.Found += ": " + c.Error
	}
	switch c.Severity {
	case health.NeedsPerson:
		f.Level, f.Why, f.Do = Warning, "action is required, so semel check fails", c.Action()
	case health.Unknown:
		f.Level, f.Why, f.Do = NotChecked, "semel check cannot pass", c.Action()
		f.Failed = !c.Unread.IsForbidden() // a missing privilege is no failure, as in QueryFailed
	}
	return f
}

func lossFinding(c *health.Concern) Finding {
	f := Finding{Check: lossCheck, Consumer: c.Consumer, Level: Warning, Found: concernFinding(c).Found, Why: "effects may be missing until this is resolved", Do: c.Action()}
	if c.Severity == health.NeedsPerson {
		f.Level = Problem
	}
	return f
}

// blockedFinding lists the blocked keys of a consumer, of which a concern names only the worst.
func blockedFinding(o *health.Overview, consumer string) Finding {
	f := Finding{Check: blockedCheck, Level: OK, Found: "no message is waiting behind a blocked key"}
	i := slices.IndexFunc(o.Consumers, func(c *health.Consumer) bool { return c.Name == consumer })
	if err := o.Err(health.PartMessages); err != nil {
		f = QueryFailed(blockedCheck, "", err)
	} else if i >= 0 && o.Consumers[i].Blocked.Behind > 0 {
		c := o.BlockedKeys(o.Consumers[i])
		f.Level, f.Found, f.Why, f.Do = Warning, describeBlocked(o.Consumers[i].Blocked), c.Summary(), c.Action()
	}
	f.Consumer = consumer
	return f
}

// describeBlocked names the seq of each blocking message, which is the number that semel inbox show -seq takes.
func describeBlocked(keys blockedkeys.Keys) string {
	var parts []string
	for _, k := range keys.Worst {
		by := fmt.Sprintf("seq %d", k.Seq)
		if k.DeadLetterID != 0 {
			by += fmt.Sprintf(", dead letter %d", k.DeadLetterID)
		}
		if k.Behind > 0 {
			by += ", blocking " + health.Count{N: k.Behind, AtLeast: k.Behind == blockedkeys.MaxScanned}.Of("message")
		}
		parts = append(parts, fmt.Sprintf("%.255q for %s (%s)", k.Key, Span(k.For), by))
	}
	if more := keys.Total - len(keys.Worst); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, ", ")
}
