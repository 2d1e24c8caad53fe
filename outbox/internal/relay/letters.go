package relay

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/singleflight"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

const (
	// maxSorts limits the sorts and the places that a [letterCheck] remembers, because event types may be unique.
	maxSorts = 1000

	// maxSampled limits the rows in which a [letterCheck] looks for ordinary events, and
	// sampleEvery is the shortest interval between two such reads.
	maxSampled  = 100_000
	sampleEvery = 10 * time.Second

	letterRemedy = "route the events by their aggregate type and retry it, or unset DeadLetterRoute and discard it"
)

// letterCheck keeps dead letters away from the consumers of ordinary events. An inbox can write a dead letter
// as an event of the outbox. That event keeps the message's type and has a new id, so such a consumer would
// take it for a new event.
//
// A place is a topic, subject, queue or endpoint, or an exchange with a routing key. The check knows the
// place of one ordinary event of each [eventSort]. It sees the events that this relay sends. A letter may come
// before those, or other relays may send them, so for a letter it also looks into the table.
// It is safe for concurrent use.
type letterCheck struct {
	*env
	destination *relayhint.KnownDestination // destination is nil if the publisher does not describe it.
	sampling    singleflight.Group

	mu      sync.Mutex         // mu guards the fields below.
	sorts   map[eventSort]bool // sorts has the sorts that were observed recently.
	places  map[string]bool    // places has the places of ordinary events.
	sampled time.Time          // sampled is the time of the last read of the table.
}

// eventSort stands for all events with one aggregate type and type.
type eventSort struct{ kind, eventType string }

func newLetterCheck(env *env, destination *relayhint.KnownDestination) *letterCheck {
	return &letterCheck{env: env, destination: destination, sorts: map[eventSort]bool{}, places: map[string]bool{}}
}

// admit returns a permanent error for a dead letter that would go where ordinary events go, or may go.
// For an ordinary event it always returns nil.
func (c *letterCheck) admit(ctx context.Context, e *event) error {
	if c.destination == nil || c.destination.Place == nil {
		return nil
	}
	if !relayhint.IsDeadLetter(e.msg) {
		c.observe(e)
		return nil
	}
	place := c.destination.Place(e.msg)
	if !c.isOrdinary(place) {
		if _, err, _ := c.sampling.Do("", func() (any, error) { return nil, c.sample(ctx) }); err != nil {
			// The letter is not at fault. With this mark it waits, and spends no attempt.
			return handler.BrokerDown(fmt.Errorf("look for ordinary events before publishing a dead letter: %w", err))
		}
	}
	if c.isOrdinary(place) {
		return handler.Permanent(fmt.Errorf("this dead letter would go to %s, where consumers of this outbox's ordinary events would take it for a new event: %s",
			place, letterRemedy))
	}
	if c.ignoresRoute(e, place) {
		return handler.Permanent(fmt.Errorf("this dead letter would go to %s, which is not named like its route %q, so a consumer there could take it for a new event: %s; "+
			"if that destination has only dead letters, set DeadLetterRoute to its name", place, e.aggregate.Kind, letterRemedy))
	}
	return nil
}

// ignoresRoute reports whether a letter goes to a fixed target or by its type, and its place is not named like
// its route. Ordinary events may go there although the relay knows of none: they may come later or from another
// outbox, or reach the same queue through a wildcard.
func (c *letterCheck) ignoresRoute(letter *event, place string) bool {
	route, target, quotedType := letter.aggregate.Kind, c.destination.Name.Target, strconv.Quote(letter.msg.Type)
	if strings.HasSuffix(target, relayhint.ByAggregateType) || target == "" && !strings.Contains(place, quotedType) {
		return false
	}
	if letter.msg.Type != route { // the type "order.paid" does not name the route "order"
		place = strings.ReplaceAll(place, quotedType, "")
	}
	return !strings.Contains(words(place+" "+c.destination.Path), words(route))
}

// words returns the letters and digits of a name, with a space around each run of them.
func words(name string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return " " + strings.Join(strings.FieldsFunc(name, isSeparator), " ") + " "
}

func (c *letterCheck) isOrdinary(place string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.places[place]
}

// observe notes the place of an ordinary event, if it is the first of its sort.
func (c *letterCheck) observe(e *event) {
	sort := eventSort{kind: e.aggregate.Kind, eventType: e.msg.Type}
	c.mu.Lock()
	isKnown := c.sorts[sort]
	c.mu.Unlock()
	if isKnown {
		return
	}

	place := c.destination.Place(e.msg) // the user's function runs without the mutex
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sorts) >= maxSorts {
		clear(c.sorts)
	}
	c.sorts[sort] = true
	if len(c.places) < maxSorts {
		c.places[place] = true
	}
}

// sample observes ordinary events in the table, unless it has done so recently.
func (c *letterCheck) sample(ctx context.Context) error {
	c.mu.Lock()
	isRecent := time.Since(c.sampled) < sampleEvery
	c.mu.Unlock()
	if isRecent {
		return nil
	}
	err := c.db.use(ctx, func(conn *pgx.Conn) error {
		rows, err := conn.Query(ctx, c.sql("ordinary"), maxSampled, relayhint.HeaderReason, maxSorts)
		if err != nil {
			return err
		}
		defer rows.Close()
		var row eventRow
		for texts := (interner{}); rows.Next(); {
			if err := row.scan(rows); err != nil {
				return err
			}
			// A route may read the payload. An event that cannot be decoded goes nowhere.
			if e := row.event(rows.RawValues(), texts); e.decode(ctx, c.cfg.Codec) == nil {
				c.observe(e)
			}
		}
		return rows.Err()
	})
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampled = time.Now()
	return nil
}
