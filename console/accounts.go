package console

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
)

// An account is the name of a circuit breaker. The pages show whether its backlog grows, but no table has its
// past sizes. So the console keeps earlier readings, which are values of [health.State], in memory.

const (
	// youngestReading is the age that a reading needs before the console compares with it.
	youngestReading = 5 * time.Second

	// readingEvery is the time after which the console keeps a new reading, and drops the older one.
	readingEvery = time.Minute

	// oldestReading is the age of the newer reading at which the console drops both, and starts again.
	oldestReading = 15 * time.Minute
)

// readings keeps two earlier states. Growth is measured against the older one.
type readings struct {
	mu           sync.Mutex // guards the fields below
	older, newer *health.State
}

// compare sets the growth of each backlog in state, and keeps state if a new reading is due.
func (r *readings) compare(state *health.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.newer == nil || state.At.Sub(r.newer.At).Abs() > oldestReading:
		r.older, r.newer = state, state
	case state.At.Sub(r.newer.At) >= readingEvery:
		r.older, r.newer = r.newer, state
	}
	if state.At.Sub(r.older.At) >= youngestReading {
		state.CompareAccountBacklogs(r.older)
	}
}

// accountList is a table of the accounts for which messages wait.
type accountList struct {
	*frame
	listFilter
	Accounts []health.Account
	Pages    pager

	// Total counts the matching accounts of all pages, and Down those of them whose breaker is open.
	// AtLeast is set if not all backlogs were read, so that both counts are lower bounds.
	Total, Down int
	AtLeast     bool
}

// accounts returns one page of the snapshot's accounts that match filter. The page has at most limit rows.
func (f *frame) accounts(filter listFilter, limit int) *accountList {
	v, text := &accountList{frame: f, listFilter: filter}, strings.ToLower(strings.TrimSpace(filter.Text))
	for _, a := range f.Snapshot.Accounts {
		if !filter.includes(a.Consumer) || !strings.Contains(strings.ToLower(a.Breaker), text) {
			continue
		}
		if v.Total >= filter.Skip && len(v.Accounts) <= limit {
			v.Accounts = append(v.Accounts, a)
		}
		v.Total++
		if a.Outage != nil {
			v.Down++
		}
	}
	v.AtLeast = slices.ContainsFunc(f.Snapshot.Consumers, func(c *consumer) bool { return filter.includes(c.Name) && c.AccountBacklogs.HasMore })
	v.Accounts, v.Pages = pageOf(v.Accounts, "accounts", filter, limit)
	return v
}

func (h *Handler) accountsPage(_ context.Context, r *request) error {
	r.Section, r.Title = "accounts", "Accounts"
	filter, err := r.listFilter()
	if err != nil {
		return err
	}
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	return r.show("accounts", r.accounts(filter, pageSize))
}

// accountView is the page of one account. Waiters holds the first messages of its backlog.
type accountView struct {
	*frame
	health.Account
	Waiters []health.Waiter
}

func (h *Handler) accountPage(ctx context.Context, r *request) (err error) {
	consumer, consumerErr := r.text("consumer")
	name, nameErr := r.text("name")
	if err := errors.Join(consumerErr, nameErr); err != nil {
		return err
	}
	r.Section, r.Title = "accounts", clip(maxName, name)
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	if !slices.Contains(r.Snapshot.Consumers, r.Snapshot.Consumer(consumer)) { // an unknown name gives a placeholder
		return noSuchConsumer()
	}
	v := accountView{frame: r.frame}
	// The snapshot may not list this account. Its state and its count are then unknown.
	v.Account = health.Account{Consumer: consumer, State: "unknown", AccountBacklog: health.AccountBacklog{Breaker: name, Messages: health.Count{Unknown: true}}}
	if i := slices.IndexFunc(r.Snapshot.Accounts, func(a health.Account) bool { return a.Consumer == consumer && a.Breaker == name }); i >= 0 {
		v.Account = r.Snapshot.Accounts[i]
	}
	v.Waiters, err = h.concerns.Waiters(ctx, h.pool, consumer, name, pageSize)
	if err != nil {
		return err
	}
	return r.show("account", v)
}
