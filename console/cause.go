package console

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/operator/health"
)

// restartWindow is how long after a restart a cause counts as beginning with it.
const restartWindow = 15 * time.Minute

// restartMemory is how long ago such a restart may be, whatever range the charts have.
const restartMemory = 6 * time.Hour

// rejectionWindow is how long before a rejection its dead letters may have failed. The first refusals
// make dead letters, and only then does the breaker open.
const rejectionWindow = 15 * time.Minute

// cause is the open dead letters with one consumer, reason, type and error pattern, and the data that
// explains them. A message "dies" when it becomes a dead letter.
type cause struct {
	dlq.Group
	clock
	Began   time.Time
	Chart   series
	Restart *restart
	State   *consumer

	// Tried is a replay that suggests that the cause is fixed, or nil.
	Tried *jobState
}

// restart is a start of the consumer shortly before a cause began.
type restart struct {
	// mark is the position on the charts. It is valid only with OnAxis, which says that their range includes At.
	mark
	OnAxis bool

	At     time.Time
	Before time.Duration

	// Version is empty unless it differs from that of the previous process.
	Version string
}

// Rate is the number of new dead letters a minute, rounded. It is 0 if they are too few for a rate.
func (c *cause) Rate() int64 {
	if !health.HasRate(&c.Group) {
		return 0
	}
	return int64(math.Round(c.PerMinute))
}

// Growing reports whether further messages still die of the cause.
func (c *cause) Growing() bool { return health.IsGrowing(&c.Group) }

// FailedJustNow reports whether a message has failed with the cause in the last minute, also in a replay.
func (c *cause) FailedJustNow() bool { return c.Now.Sub(c.Last) < time.Minute }

// Rejected reports whether the letters died of rejected credentials.
func (c *cause) Rejected() bool {
	return (c.Reason == dlq.Permanent || c.Reason == dlq.Exhausted) && health.IsRejection(headline(c.SampleErrors))
}

// StillRejected reports whether the latest letter died of the rejection that holds its consumer up now.
// A letter does not name its dependency, so its time decides.
func (c *cause) StillRejected() bool {
	return c.Rejected() && c.State.Rejected() && !c.predatesRejection(c.Last)
}

// predatesRejection reports whether a failure is too old for the consumer's present rejection, which must exist.
func (c *cause) predatesRejection(failed time.Time) bool {
	return c.State.Outage().BeganAt.Sub(failed) > rejectionWindow
}

// PanicsIn returns the function in which the handler panicked, or "".
func (c *cause) PanicsIn() string { return panicsIn(c.Pattern) }

// panicsIn returns the function at the start of a panic's pattern, without the path of its package.
func panicsIn(pattern string) string {
	rest, ok := strings.CutPrefix(pattern, "panic in ")
	function, _, _ := strings.Cut(rest, ": ")
	if !ok || strings.Contains(function, " ") {
		return ""
	}
	return function[strings.LastIndexByte(function, '/')+1:]
}

// Subject names the messages by their type. It mentions a missing type only if that is the cause.
func (c *cause) Subject() string {
	switch {
	case c.Type != "":
		return c.Type
	case c.Reason == dlq.UnknownType:
		return "messages without a type"
	case c.Count == 1:
		return "a message"
	}
	return "messages"
}

// Errors returns the sample's errors, without those that an earlier one contains.
func (c *cause) Errors() string {
	var text string
	for _, e := range c.SampleErrors {
		if !strings.Contains(text, e) {
			text += e + "\n"
		}
	}
	return strings.TrimSuffix(text, "\n")
}

// headline returns the outermost error of a chain.
func headline(errors []string) string {
	if len(errors) == 0 {
		return ""
	}
	return clip(400, errors[0])
}

func (h *Handler) readCauses(ctx context.Context, s *snapshot, groups []dlq.Group) ([]*cause, error) {
	ids := make([]string, len(groups))
	for i := range groups {
		ids[i] = groups[i].ID
	}
	deaths, err := h.letters.Deaths(ctx, h.pool, s.Axis.start, ids...)
	if err != nil {
		return nil, err
	}
	recent := repair.JobFilter{Limit: maxJobs}
	if len(ids) == 1 {
		recent.Group = ids[0]
	}
	jobs, err := h.readJobs(ctx, s.clock, recent)
	if err != nil {
		return nil, err
	}
	causes := make([]*cause, len(groups))
	for i, g := range groups {
		g.Consumer = health.NameOf(g.Consumer, g.ConsumerID)
		c := &cause{Group: g, clock: s.clock, Began: g.First, State: s.Consumer(g.Consumer)}
		for _, minute := range deaths[g.ID] {
			c.Chart.add(s.Axis, minute.At, minute.Count, "in "+span(s.Axis.Step))
		}
		c.Restart = s.restartBefore(c.Consumer, c.Began)
		c.Tried = c.successfulTry(jobs)
		causes[i] = c
	}
	return causes, nil
}

// MayRepeat reports whether a replay could repeat an effect.
func (c *cause) MayRepeat() bool {
	return slices.Contains([]dlq.Reason{dlq.Mismatch, dlq.TooOld, dlq.AmbiguousID, dlq.BadID}, c.Reason)
}

// successfulTry returns the newest replay of the cause, if that replay succeeded and no message has died
// since. It returns nil for a [dlq.Reason] whose letters each need their own decision, because one success
// then says nothing about the rest.
func (c *cause) successfulTry(jobs []jobState) *jobState {
	i := slices.IndexFunc(jobs, func(j jobState) bool { return j.Action == repair.Replay && j.Filter.Group == c.ID })
	needsOwnDecisions := c.MayRepeat() || c.Reason == dlq.CallUnknown || c.Reason == dlq.Removed
	if i < 0 || needsOwnDecisions || c.State.Rejected() {
		return nil
	}
	j := &jobs[i]
	succeeded := j.Handled > 0 && j.Succeeded() == j.Total
	if succeeded && c.Last.Before(j.CreatedAt) {
		return j
	}
	return nil
}

// restartBefore returns the consumer's last start before t, if it was shortly
// before t and not the consumer's first.
// The loop finds that start, and goes on to the process before it, to compare their versions.
func (s *snapshot) restartBefore(consumer string, t time.Time) *restart {
	var found *restart
	for _, p := range s.processes { // newest first
		if p.Consumer != consumer || p.StartedAt.After(t) {
			continue
		}
		if found == nil {
			if s.Now.Sub(p.StartedAt) > restartMemory || t.Sub(p.StartedAt) > restartWindow {
				return nil
			}
			i, onAxis := s.Axis.index(p.StartedAt)
			found = &restart{mark: mark{X: i * chartWidth / s.Axis.steps}, OnAxis: onAxis, At: p.StartedAt, Before: t.Sub(p.StartedAt), Version: p.Version}
		} else if p.StoppedAt.After(p.StartedAt) || found.At.Sub(p.StartedAt) > time.Minute { // not a replica of the same start
			if p.Version == found.Version {
				found.Version = ""
			}
			return found
		}
	}
	return nil
}

// reasonText explains a reason in a few words. A custom reason stands for itself.
func reasonText(reason dlq.Reason) string {
	return cmp.Or(map[dlq.Reason]string{
		dlq.Exhausted: "all attempts failed", dlq.Permanent: "error without automatic retry", dlq.Undecodable: "cannot be decoded",
		dlq.UnknownType: "unknown type", dlq.Mismatch: "other content", dlq.TooOld: "too old", dlq.Crashed: "crashes the process",
		dlq.TooLarge: "too large", dlq.BadID: "no usable id", dlq.CallUnknown: "call unknown", dlq.AmbiguousID: "ambiguous id",
		dlq.Removed: "removed by an operator",
	}[reason], string(reason))
}
