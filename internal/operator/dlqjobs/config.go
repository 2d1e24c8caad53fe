package dlqjobs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// Action is the decision of a job. The texts are stored.
type Action string

// The actions. Each has the effect of [inboxstore.Store.Replay], [inboxstore.Store.Discard]
// or [dlqstore.Store.Assign] on every letter that is still open, and still has its cause.
const (
	Replay  Action = "replay"
	Discard Action = "discard"
	Assign  Action = "assign"
)

// Remove has the effect of [inboxstore.Store.Remove] on the stored messages that [Store.SelectRetrying] has
// selected. It leaves a discarded letter for each, so it is stored as a [Discard].
const Remove Action = "remove"

const (
	defaultRate     = 50
	defaultFailures = 10
	defaultTryWait  = time.Minute

	// defaultDrainWait outlasts the default lease, for which a killed process can hold a message.
	defaultDrainWait = 2 * time.Minute

	// aheadSeconds is how far a replay may run ahead of its results. An idle worker polls only once a second,
	// so a shorter time would slow a healthy job down.
	aheadSeconds = 2

	minRate, maxRate = 1e-6, 1e9
)

// Config describes a job. Only Action is required.
type Config struct {
	// Action is the decision for the job's dead letters.
	Action Action

	// By names the operator who starts the job, see [dlqstore.CheckOwner].
	By string

	// Note is the operator's reason, see [audit.CheckNote]. It is recorded as a decision on the job,
	// and is empty in a [Job].
	Note string

	// Owner is the new owner for [Assign]. Empty removes the assignment.
	Owner string

	// Rate is the number of letters started per second, by all calls of [Store.Drive] together.
	// Negative means no limit. Defaults to 50 for [Replay], otherwise to no limit.
	Rate float64

	// MaxFailures is the number of failed replays that stops the job. A replay
	// counts as soon as it waits for a retry, because it may die only hours later.
	// Defaults to 10; negative means no limit.
	//
	// Replays that are queued by then still run: see [Config.MaxUnanswered]. If the consumer is paused, or is
	// known not to run when the job begins, a job with a Rate queues only MaxFailures until one is handled.
	MaxFailures int

	// Try is the number of letters that [Replay] starts first, as a test: the job's try. The job continues
	// when all of them are handled, and stops if one fails. Zero means no try.
	Try int

	// TryWait is how long the job waits for these letters before it stops.
	// Defaults to one minute. While an operator has paused their consumer, the job
	// keeps waiting, and this time begins again at the resume.
	//
	// For a [Remove], and with Drain, it is how long the job waits for any of its stored messages to leave the
	// inbox. It then defaults to two minutes.
	TryWait time.Duration

	// Drain makes a [Discard] of a whole group, or a [Remove], go on until the messages that wait behind the
	// selected ones have left the inbox. The job drops each of them that fails with the same cause. It
	// touches no message that was stored after the selection. In a [Job], Drain is false if none was waiting.
	Drain bool
}

// CoversMessages reports whether the job acts on stored messages. Each one that it drops then adds to
// [Job.Total] and [Job.Started].
func (c Config) CoversMessages() bool { return c.Action == Remove || c.Drain }

// MaxUnanswered returns how many queued replays of a [Job] may lack a result: two seconds of Rate, or
// MaxFailures if that is more. Only results can stop a job, so it waits at this bound. Replays that wait
// behind their key or in a backlog do not count, and a try has its own size.
//
// It returns 0 for a job without such a bound: one without a Rate, or one that failures never stop.
func (c Config) MaxUnanswered() int64 {
	if c.Action != Replay || c.MaxFailures < 0 || c.Rate < 0 {
		return 0
	}
	return max(int64(c.Rate*aheadSeconds), int64(c.MaxFailures))
}

func (c Config) withDefaults() Config {
	if c.Action == Replay {
		c.Rate = cmp.Or(c.Rate, defaultRate)
	}
	if c.Rate <= 0 {
		c.Rate = -1
	}
	if c.CoversMessages() {
		c.TryWait = cmp.Or(c.TryWait, defaultDrainWait)
	}
	c.MaxFailures, c.TryWait = cmp.Or(c.MaxFailures, defaultFailures), cmp.Or(c.TryWait, defaultTryWait)
	return c
}

// validate checks the settings of a job on sel. It expects the defaults to be set.
func (c Config) validate(sel *Selection) error {
	errs := []error{dlqstore.CheckOwner(c.By), dlqstore.CheckOwner(c.Owner), audit.CheckNote(c.Note)}
	if !slices.Contains([]Action{Replay, Discard, Assign, Remove}, c.Action) {
		errs = append(errs, fmt.Errorf("action %.64q must be %s, %s, %s or %s", c.Action, Replay, Discard, Assign, Remove))
	}
	if (c.Action == Remove) != (sel.Retrying != "") {
		errs = append(errs, fmt.Errorf("stored messages need the action %s, and dead letters another one", Remove))
	}
	discardsCause := c.Action == Discard && sel.Filter.Group != "" && sel.Filter.Limit == 0 && sel.Filter.Owner == ""
	if c.Drain && c.Action != Remove && !discardsCause {
		errs = append(errs, errors.New("only a removal, or the discard of a whole group, can drain"))
	}
	if valid := c.Rate < 0 || c.Rate >= minRate && c.Rate <= maxRate; !valid {
		errs = append(errs, fmt.Errorf("rate %g must be between %g and %g, or negative", c.Rate, minRate, maxRate))
	}
	if c.Try < 0 || c.TryWait < 0 {
		errs = append(errs, fmt.Errorf("try %d and its wait %s must not be negative", c.Try, c.TryWait))
	}
	misplacedTry := c.Try > 0 && c.Action != Replay
	misplacedOwner := c.Owner != "" && c.Action != Assign
	if misplacedTry || misplacedOwner {
		errs = append(errs, fmt.Errorf("only %s has a try, and only %s has an owner", Replay, Assign))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}
