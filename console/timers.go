package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/keyhash"
)

// timer is a message that its consumer handles later, as a row of a list. When a worker takes a timer, the
// timer moves to the inbox, and is no longer listed.
type timer struct {
	Consumer, ID, Type string
	Key                []byte
	Due                time.Time
}

// timerList is a table of timers, ordered by their due time.
type timerList struct {
	*frame
	listFilter
	Timers []timer
	Pages  pager
}

// readTimers returns at most limit timers that match filter. The filter's text may be a name, an id or a key,
// so the query also gets the forms in which the table stores ids and keys.
func (h *Handler) readTimers(ctx context.Context, f *frame, filter listFilter, limit int) (*timerList, error) {
	v := &timerList{frame: f, listFilter: filter}
	var t timer
	var due pgtype.Timestamptz
	text := filter.Text
	args := []any{pgx.QueryExecModeExec, filter.Consumer, text, dedup.MessageID(text).String(), keyhash.Of([]byte(text)), filter.Skip, limit + 1}
	// The query must take its order from an index, instead of sorting all timers; see queries/timers.sql.
	onIndexes := pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; SET LOCAL jit = off; SET LOCAL enable_sort = off"}
	err := pgx.BeginTxFunc(ctx, h.pool, onIndexes, func(tx pgx.Tx) error {
		return pgscan.Each(ctx, tx, []any{&t.Consumer, &t.ID, &t.Type, pgscan.Bytes(&t.Key), pgscan.Time(&due)}, func() {
			t.Due = msgrow.UTC(due)
			v.Timers = append(v.Timers, t)
		}, h.sql("timers"), args...)
	})
	v.Timers, v.Pages = pageOf(v.Timers, "timers", filter, limit)
	return v, err
}

func (h *Handler) timersPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "timers", "Timers"
	filter, err := r.listFilter()
	if err != nil {
		return err
	}
	v, err := h.readTimers(ctx, r.frame, filter, pageSize)
	// If the exact text finds no timer, try it without its surrounding spaces.
	if trimmed := strings.TrimSpace(filter.Text); err == nil && len(v.Timers) == 0 && trimmed != filter.Text {
		filter.Text = trimmed
		v, err = h.readTimers(ctx, r.frame, filter, pageSize)
	}
	if err != nil {
		return err
	}
	return r.show("timers", v)
}

// timerView is the page on which an operator runs one timer now, or removes it.
type timerView struct {
	*frame
	*inboxstore.Record
	Review actions.Review
}

// Version changes when the timer is set again, or is made due. A form sends it back, so that an out-of-date
// page changes nothing.
func (v *timerView) Version() string {
	return fmt.Sprint(v.StoredAt.UnixMicro(), "-", v.ReadyAt.UnixMicro())
}

// IsClock reports whether the timer starts the runs of a schedule.
func (v *timerView) IsClock() bool { return producers.TimerName(v.Message.ID) == producers.Clock }

// loadTimer returns [inboxstore.ErrNotFound] unless the request names a listed timer by its id.
func (h *Handler) loadTimer(ctx context.Context, r *request) (*timerView, error) {
	consumer, consumerErr := r.text("consumer")
	id, idErr := r.text("id")
	if errors.Join(consumerErr, idErr) != nil || consumer == "" || id == "" {
		return nil, invalid("The address does not name a timer.")
	}
	found, err := h.inbox.Load(ctx, h.pool, consumer, id)
	if err != nil {
		return nil, err
	}
	var isListed bool // Load also finds the messages in the inbox
	if err := h.pool.QueryRow(ctx, h.sql("is_timer"), found.ConsumerID, dedup.MessageID(id)).Scan(&isListed); err != nil || !isListed {
		return nil, cmp.Or(err, inboxstore.ErrNotFound)
	}
	return &timerView{frame: r.frame, Record: &found.Record}, nil
}

func (h *Handler) timerPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "timers", "Timer"
	r.Refresh = 0 // the preview must stay what the operator has read
	v, err := h.loadTimer(ctx, r)
	switch {
	case errors.Is(err, inboxstore.ErrNotFound):
		return &problem{
			Status: http.StatusNotFound, Title: "No such timer is scheduled", Text: "A worker may have taken it, or it was cancelled or removed.",
			Next: link("message", "q", r.value("id")),
		}
	case err != nil:
		return err
	}
	v.Review, err = h.actions.ReviewStored(ctx, h.pool, *v.Record)
	if err != nil {
		return err
	}
	return r.show("timer", v)
}

func (h *Handler) decideTimer(ctx context.Context, r *request) error {
	next := link("message", "q", r.value("id"))
	v, err := h.loadTimer(ctx, r)
	switch {
	case err != nil:
	case r.value("seen") != v.Version():
		err = actions.ErrUnchanged
	case r.value("do") == "run":
		err = h.actions.RunTimer(ctx, h.pool, v.Record, r.Access.Name)
	case r.value("do") == "remove":
		err = h.actions.RemoveTimer(ctx, h.pool, v.Record, r.Access.Name)
	default:
		err = invalid("The form does not name a decision.")
	}
	switch {
	case errors.Is(err, inboxstore.ErrNotFound), errors.Is(err, actions.ErrUnchanged):
		// The timer is gone or has changed since the page was sent. overtaken tells the operator so.
		return h.overtaken(ctx, subject{consumer: dedup.ConsumerID(r.value("consumer")), message: dedup.MessageID(r.value("id"))}, next)
	case err != nil:
		return err
	}
	return r.done(next)
}
