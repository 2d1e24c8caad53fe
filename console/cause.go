package console

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// If a [cause] begins at most restartWindow after a restart of its consumer, the pages point to that restart.
const restartWindow = 15 * time.Minute

// restartMemory is the age up to which the pages mention such a restart, whatever range the charts have.
const restartMemory = 6 * time.Hour

// cause is a group of open dead letters with the same consumer, reason, type and error pattern, together
// with the data that explains them. A message "dies" when it becomes a dead letter.
type cause struct {
	dlqstore.Group
	clock
	Began   time.Time // the first failure of its letters
	Chart   series    // the new letters over time
	Restart *restart  // nil unless the cause began shortly after a restart
	State   *consumer // the current state of the letters' consumer

	// Tried is a replay that suggests that the cause is fixed, or nil.
	Tried *jobState

	// Shares says to whom the letters are assigned. Lists read it only if the oldest letter has an owner.
	Shares []share
}

// share counts the letters of a cause that are assigned to one owner. Of counts all its letters.
type share struct {
	Owner     string
	Count, Of int64
}

// readShares returns the shares of a group's owners, by name.
func (h *Handler) readShares(ctx context.Context, group string) ([]share, error) {
	totals, err := h.letters.Totals(ctx, h.pool, dlq.Filter{Group: group})
	var all int64
	var shares []share
	for _, t := range totals {
		all += t.Count
	}
	for _, t := range totals { // the letters of a group differ only in their owner
		if t.Owner != "" {
			shares = append(shares, share{t.Owner, t.Count, all})
		}
	}
	slices.SortFunc(shares, func(a, b share) int { return cmp.Compare(a.Owner, b.Owner) })
	return shares[:min(len(shares), maxChoices)], err
}

// restart is a start of the consumer shortly before a cause began.
type restart struct {
	// mark is the position on the charts. It is valid only with OnAxis, which says that their range includes At.
	mark
	OnAxis bool

	At     time.Time
	Before time.Duration // the time from the restart to the start of the cause

	// Version is the version of the restarted program. It is empty if the previous process had the same one.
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
func (c *cause) Rejected() bool { return health.DiedOfRejection(&c.Group) }

// StillRejected reports whether the latest letter died of the rejection that holds its consumer up now.
func (c *cause) StillRejected() bool { return c.State.IsStillRejected(&c.Group) }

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

// Subject names the messages by their type. It mentions a missing type only if the messages died of an
// unknown type.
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

// Errors returns the errors of the letter that died last, each on its own line. It omits an error whose text
// an earlier error contains.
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

// readCauses returns a [cause] for each group. It takes the time axis, the consumers and their restarts
// from s.
func (h *Handler) readCauses(ctx context.Context, s *snapshot, groups []dlqstore.Group) ([]*cause, error) {
	ids := make([]string, len(groups))
	for i := range groups {
		ids[i] = groups[i].ID
	}
	deaths, err := h.letters.Deaths(ctx, h.pool, s.Axis.start, ids...)
	if err != nil {
		return nil, err
	}

	// Only the newest jobs are searched for a successful replay. The filter takes one group at most, so
	// several causes share the newest jobs of all groups.
	recent := dlqjobs.JobFilter{Limit: maxJobs}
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
		if g.Owner != "" {
			if c.Shares, err = h.readShares(ctx, g.ID); err != nil {
				return nil, err
			}
		}
		causes[i] = c
	}
	return causes, nil
}

// MayRepeat reports whether a replay could repeat an effect.
func (c *cause) MayRepeat() bool { return actions.MayRepeat(c.Reason) }

// successfulTry returns the newest replay of the cause, if that replay succeeded and no message has died
// since. It returns nil for a [dlq.Reason] whose letters each need their own decision, because one success
// then says nothing about the rest. It also returns nil while a dependency rejects the consumer's credentials.
// If it returns a replay, the pages advise the operator to replay the rest.
func (c *cause) successfulTry(jobs []jobState) *jobState {
	i := slices.IndexFunc(jobs, func(j jobState) bool { return j.Action == dlqjobs.Replay && j.Filter.Group == c.ID })
	needsOwnDecisions := c.MayRepeat() || c.Reason == dlq.CallUnknown || c.Reason == dlq.Removed
	if i < 0 || needsOwnDecisions || c.State.Rejected() {
		return nil
	}
	j := &jobs[i]

	// Succeeded also counts superseded messages. Only a handled one shows that the cause is fixed.
	succeeded := j.Handled > 0 && j.Succeeded() == j.Total
	if succeeded && c.Last.Before(j.CreatedAt) {
		return j
	}
	return nil
}

// restartBefore returns the consumer's last start before t, or nil if that start was not shortly before t.
//
// The loop finds that start, and goes on to the previous process, to compare their versions. It passes over
// replicas, which started within the minute before and have not stopped. Without a previous process, the
// start was no restart, and the result is nil.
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

// reasonText explains a reason in a few words. It returns a custom reason unchanged.
func reasonText(reason dlq.Reason) string {
	return cmp.Or(map[dlq.Reason]string{
		dlq.Exhausted: "all attempts failed", dlq.Permanent: "error without automatic retry", dlq.Undecodable: "cannot be decoded",
		dlq.UnknownType: "unknown type", dlq.Mismatch: "different content", dlq.TooOld: "too old", dlq.Crashed: "process died repeatedly",
		dlq.TooLarge: "too large", dlq.BadID: "no usable id", dlq.CallUnknown: "unknown call outcome", dlq.AmbiguousID: "ambiguous id",
		dlq.Removed: "removed by an operator",
	}[reason], string(reason))
}
