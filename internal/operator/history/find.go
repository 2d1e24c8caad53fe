package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"golang.org/x/text/unicode/norm"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/keyhash"
)

// The bounds of a search. Queries ask for one row more than a bound, so that the history can say that it is cut.
const (
	maxQueryBytes = 1024
	maxMessages   = 100
	maxEvents     = 100
	maxPerMessage = 200 // maxPerMessage bounds the rows of each kind, such as letters or calls.
)

// ErrBadQuery is returned by [Store.Find] for an empty id, or one of more than 1,024 bytes.
var ErrBadQuery = errors.New("invalid search")

// Find returns the history of id: a message id, an event id, a key, an aggregate id or a
// correlation id. It may also be the Idempotency-Key of a request, or a timer's name, which
// finds the latest timer of that name. Find compares exactly. If no message matches, it tries id as a
// provider's id of a webhook: it puts the default endpoint of each preset of package webhook before id, as
// in "stripe:evt_1". It then tries id with composed and with combining accents. If nothing matches, the history is empty.
//
// The history follows each match one step further. It has the same message at other
// consumers, the events that a message wrote, and the writer and receivers of an event.
// It also has the timers that a message set: see the package documentation.
// It is bounded; see [History.Limits]. It prefers the messages and events that need an operator or were
// discarded, and then recent ones. It always has the failed event that blocks one of its events.
//
// Find runs several queries. For one consistent view, pass a REPEATABLE READ transaction.
func (s Store) Find(ctx context.Context, q Querier, id string) (*History, error) {
	if err := checkQuery(id, ""); err != nil {
		return nil, err
	}
	var found *History
	forms := []string{id, norm.NFC.String(id), norm.NFD.String(id)}
	for i, form := range forms {
		if slices.Contains(forms[:i], form) {
			continue
		}
		var err error
		f := s.finder(q, form)
		found, err = f.run(ctx, f.matchTimerName, f.matchMessages, f.matchEvents)
		if err != nil || !found.IsEmpty() {
			return found, err
		}
	}
	return found, nil
}

func checkQuery(id, aggregateType string) error {
	switch {
	case id == "" || len(id) > maxQueryBytes:
		return fmt.Errorf("%w: it has %d bytes; it must have 1 to %d", ErrBadQuery, len(id), maxQueryBytes)
	case !msgrow.Storable(aggregateType):
		return fmt.Errorf("%w: the aggregate type is not text", ErrBadQuery)
	}
	return nil
}

func (s Store) finder(q Querier, id string) *finder {
	f := &finder{reader: s.reader(q), key: []byte(id)}
	if msgrow.Storable(id) {
		f.text = id
	}
	return f
}

// stage is one part of a search. It builds on the results of the earlier ones.
type stage = func(context.Context) error

// run returns the history of the rows that the match stages find for the search text. The follow stages go from
// the found messages to their timers.
func (f *finder) run(ctx context.Context, match ...stage) (*History, error) {
	for _, next := range slices.Concat([]stage{f.readCatalog}, match, []stage{
		f.readCandidates, f.matchWebhooks, f.followNames, f.followExtraRuns, f.followTimers, f.readWrittenEvents, f.readBlockingEvents,
		f.followCorrelations, f.readDecisions, f.readJobNotes, f.readHalts, f.readRequests,
	}) {
		if err := next(ctx); err != nil {
			return nil, fmt.Errorf("find %.64q: %w", f.key, err)
		}
	}
	return f.finish(), nil
}

// finder is the state of one search. The stages of [Store.Find] collect ids that may belong to messages,
// the candidates, and then read the messages that exist. key is the text that the operator searches for.
type finder struct {
	reader
	key  []byte
	text string // text is the key as text. It is empty if PostgreSQL's text cannot hold the key.

	// aggregateType narrows the search to one aggregate, unless it is empty.
	aggregateType string

	// readCatalog sets these four: the ids of all consumers, the tables that the database role may read,
	// and whether the outbox has the optional indexes on aggregate id and correlation id (see the package comment).
	consumers      []int32
	readsOutbox    bool
	outboxIndexed  bool
	readsResponses bool

	// candidates are the UUIDs under which the tables may have a matching message, the best match first.
	candidates []string

	// byKey reports that a message has matched by its key or correlation id.
	byKey bool

	// found has the messages that were read so far. finish moves them into history.
	found   []*trail
	history History

	// mismatches counts the dead letters of mismatches in found.
	mismatches int
}

func (f *finder) readCatalog(ctx context.Context) error {
	return f.each(ctx, f.sql("catalog"), nil, []any{&f.consumers, &f.readsOutbox, &f.outboxIndexed, &f.readsResponses}, func() {})
}

// matchMessages adds candidates: the search text itself as a message id, and the messages that have that
// text as their key or correlation id.
func (f *finder) matchMessages(ctx context.Context) error {
	// The text may be the id that the producer has sent, which consider converts to the stored UUID. It may also
	// be that UUID itself, which an operator has copied from a table.
	f.consider(f.text)
	if id, err := uuid.Parse(f.text); err == nil {
		f.candidates = append(f.candidates, id.String())
	}
	var id string
	var cut bool
	args := []any{f.key, optional(f.text), keyhash.Of(f.key), f.consumers, maxMessages + 1}
	return f.each(ctx, f.sql("match_messages"), args, []any{&id, &cut}, func() {
		f.candidates, f.byKey = append(f.candidates, id), true
		if cut {
			f.limit("More messages match: at most %d are shown.", maxMessages)
		}
	})
}

// matchWebhooks tries the search text as an id from a provider's dashboard, if no message has matched. A
// webhook is stored under its endpoint and that id, so it tries each default endpoint.
func (f *finder) matchWebhooks(ctx context.Context) error {
	if f.text == "" || len(f.found) > 0 {
		return nil
	}
	f.candidates = nil
	for _, endpoint := range producers.WebhookPresets() {
		f.consider(endpoint + ":" + f.text)
	}
	return f.readCandidates(ctx)
}

// consider adds a message to the candidates. It converts the producer's id to the UUID that the tables use.
func (f *finder) consider(messageID string) {
	if messageID != "" {
		f.candidates = append(f.candidates, dedup.MessageID(messageID).String())
	}
}

// readCandidates adds the messages that exist under the candidate ids, at any consumer.
func (f *finder) readCandidates(ctx context.Context) error {
	var ids []string
	for _, id := range f.candidates {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	cut, err := f.readTrails(ctx, ids, maxMessages)
	if cut {
		f.limit("More messages match: at most %d are shown.", maxMessages)
	}
	return err
}

// causes returns the search text and all ids of the found messages. An event or a timer that such a message
// has written has one of them as its causation id.
func (f *finder) causes() (ids []string) {
	// The search text can be a cause although no message was found under it. That message's claim may be
	// purged, or the inbox's Config.ID may have given the message another id.
	if f.text != "" {
		ids = append(ids, f.text)
	}
	for _, t := range f.found {
		ids = append(append(ids, t.claimedAs), t.names...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// readHalts notes the messages whose consumer is paused, stopped or retired.
func (f *finder) readHalts(ctx context.Context) error {
	if len(f.found) == 0 {
		return nil
	}
	var consumer int32
	var state string
	return f.each(ctx, f.sql("halts"), []any{f.consumers}, []any{&consumer, &state}, func() {
		for _, t := range f.found {
			if t.consumerID == consumer {
				t.Halted = state
			}
		}
	})
}

// limit adds a sentence to [History.Limits], which tells the operator about missing parts of the history.
func (f *finder) limit(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(f.history.Limits, text) {
		f.history.Limits = append(f.history.Limits, text)
	}
}

// noteSearchByKey warns that a search by key or correlation id may miss handled messages, whose records have
// neither. An operator could otherwise take a few matches for all messages of a customer.
func (f *finder) noteSearchByKey() {
	byEvent := slices.ContainsFunc(f.history.Events, func(e Event) bool { return e.AggregateID == f.text || e.CorrelationID == f.text })
	isID := slices.ContainsFunc(f.found, func(t *trail) bool { return t.hasID(f.text) })
	if (f.byKey || byEvent && f.text != "") && !isID {
		f.limit("There may be more: a search by key or correlation id can miss messages that succeeded on their first attempt, unless their consumer has ActivityAll. " +
			"A search by key does find those that made a call, until the call is purged.")
	}
}

// finish completes the found messages, and returns the sorted history.
func (f *finder) finish() *History {
	f.noteSearchByKey()
	s := &f.history
	s.AggregateTypes = f.aggregateTypes()
	for _, t := range f.found {
		t.distrustRecord(f.mismatchesOf(t))
		t.finish()
	}
	f.noteDeadTimers()
	for _, t := range f.found {
		if t.State == "unsettled" && len(t.Steps) == 0 && f.mismatchesOf(t) != nil {
			continue // the first message of this id is purged
		}
		if t.IsSettled() {
			t.Halted = ""
		}
		s.Messages = append(s.Messages, t.Message)
	}
	for i := range s.Events {
		s.Events[i].addFailures()
		sortSteps(s.Events[i].Steps)
	}
	slices.SortStableFunc(s.Messages, func(a, b Message) int { return firstTime(a.Steps).Compare(firstTime(b.Steps)) })
	slices.SortStableFunc(s.Events, func(a, b Event) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return s
}

func firstTime(steps []Step) time.Time {
	if len(steps) == 0 {
		return time.Time{}
	}
	return steps[0].place()
}
