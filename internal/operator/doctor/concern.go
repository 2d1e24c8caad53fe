package doctor

import (
	"time"

	"github.com/semel-go/semel/internal/operator/health"
)

const concernCheck = "concern"

// Concerns turns the concerns, the current problems that package health has found, into findings. If a
// consumer is named, it omits the concerns of other consumers. It also omits lost commits, because [Losses]
// reports them. It keeps the records that Kafka has deleted unread, which Losses does not report.
//
// A concern that needs a person is only a [Warning]. A [Problem] fails semel doctor, and so would stop the
// deploy that mends the concern.
func Concerns(concerns []health.Concern, consumer string) []Finding {
	var findings []Finding
	for i := range concerns {
		c := &concerns[i]
		isOthers := consumer != "" && c.Consumer != "" && c.Consumer != consumer
		if !isOthers && (c.Loss == nil || c.Kind == health.Deleted) {
			findings = append(findings, concernFinding(c))
		}
	}
	if len(concerns) == 0 {
		findings = append(findings, Finding{Check: concernCheck, Level: OK, Found: "no action required"})
	}
	return findings
}

func concernFinding(c *health.Concern) Finding {
	f := Finding{Check: concernCheck, Object: string(c.Kind), Consumer: c.Consumer, Level: OK, Found: c.Summary}
	if !c.Since.IsZero() {
		f.Found += " (since " + c.Since.UTC().Format(time.RFC3339) + ")"
	}
	if c.Error != "" {
		f.Found += ": " + c.Error
	}
	switch c.Severity {
	case health.NeedsPerson:
		f.Level, f.Why, f.Do = Warning, "action is required, so semel check fails", c.Action
	case health.Unknown:
		f.Level, f.Why, f.Do = NotChecked, "semel check cannot pass", c.Action
		f.Failed = !c.Unread.IsForbidden() // a missing privilege is no failure, as in QueryFailed
	}
	return f
}
