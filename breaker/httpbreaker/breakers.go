package httpbreaker

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/provider/request"
)

// dependency holds the state for one result of [Config.Name], by default a host: its breaker, its retry
// budget, its rate limit, its token, and the seats that enforce [Config.MaxConcurrent].
type dependency struct {
	breaker  *breaker.Breaker
	budget   *breaker.Budget
	limit    *rateLimit
	seats    *seats
	sessions sessions

	// asking is held by the one sleeping request that asks for a turn of [Config.MaxRate]. The others queue here.
	asking chan struct{}

	// pinned is set once [Transport.Breaker] has returned the breaker to the application, which may keep it.
	// The dependency must then not be evicted, or requests would use another breaker.
	pinned bool
}

// breakers holds the dependencies by name. Their number is bounded, because
// host names may come from messages.
type breakers struct {
	cfg Config

	// full limits the warnings about MaxBreakers.
	full pace.Throttle

	// mu guards the fields below.
	mu     sync.Mutex
	byName map[string]*dependency

	// others is shared by the names beyond MaxBreakers.
	others *dependency
}

// forRequest returns the dependency of a request. It warns if the name has to share bs.others.
func (bs *breakers) forRequest(ctx context.Context, name string) *dependency {
	d := bs.of(name, false) // a request does not pin its dependency
	if d.breaker.Name() != name && bs.full.DueEvery(logEvery) {
		bs.cfg.Logger.WarnContext(ctx, "MaxBreakers reached: further hosts and accounts share one circuit breaker; raise MaxBreakers", slog.Int("max_breakers", bs.cfg.MaxBreakers))
	}
	return d
}

// of returns the dependency of name, and creates it if necessary. If there is no room, it returns
// bs.others. With pin, the name gets its own dependency even beyond MaxBreakers, and is never evicted.
func (bs *breakers) of(name string, pin bool) *dependency {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	d := bs.byName[name]
	if d == nil {
		hasRoom := len(bs.byName) < bs.cfg.MaxBreakers || bs.evictOne()
		if !hasRoom && !pin {
			if bs.others == nil {
				bs.others = bs.newDependency(request.SharedName)
			}
			return bs.others
		}
		name = strings.Clone(name) // it may be part of a request, whose memory the caller reuses
		d = bs.newDependency(name)
		bs.byName[name] = d
	}
	d.pinned = d.pinned || pin
	return d
}

// evictOne removes an unpinned dependency that is at rest, and reports whether it found one. It is called
// with mu held.
func (bs *breakers) evictOne() bool {
	for name, d := range bs.byName {
		if !d.pinned && d.isAtRest() {
			delete(bs.byName, name)
			return true
		}
	}
	return false
}

// isAtRest reports whether d restricts no request now, so that a new dependency could replace it.
func (d *dependency) isAtRest() bool {
	return d.breaker.State() == breaker.Closed && !d.limit.isActive() && !d.seats.isInUse() && d.sessions.areAtRest()
}

// awaitsCredentials reports whether refused credentials have opened the breaker, and it has not closed since.
func (d *dependency) awaitsCredentials() bool {
	return d.breaker.State() != breaker.Closed && errors.Is(d.breaker.Cause(), breaker.ErrRefused)
}

func (bs *breakers) newDependency(name string) *dependency {
	d := &dependency{
		asking: make(chan struct{}, 1),
		budget: breaker.NewBudget(bs.cfg.Budget),
		limit:  bs.cfg.newRateLimit(name),
		seats:  &seats{size: bs.cfg.MaxConcurrent},
	}
	cfg := bs.cfg.Breaker
	also := cfg.OnChange
	cfg.OnChange = func(from, to breaker.State) {
		if to == breaker.Open && d.awaitsCredentials() { // some providers refuse a revoked token with 403
			d.sessions.dropTokens()
		}
		bs.log(d.breaker, from, to)
		if also != nil {
			also(from, to)
		}
		if bs.cfg.OnChange != nil {
			bs.cfg.OnChange(d.breaker, from, to)
		}
	}
	d.breaker = breaker.New(name, cfg)
	return d
}

// log logs the start and the end of an outage, but not its trials.
func (bs *breakers) log(b *breaker.Breaker, from, to breaker.State) {
	ctx, logger := context.Background(), bs.cfg.Logger.With(slog.String("breaker", b.Name()))
	switch cause := b.Cause(); {
	case to == breaker.Open && errors.Is(cause, breaker.ErrRefused):
		if from == breaker.Closed {
			logger.ErrorContext(ctx, "circuit breaker opened: credentials refused", slog.Any("error", cause))
		}
	case from == breaker.Closed:
		logger.WarnContext(ctx, "circuit breaker opened: host unavailable", slog.Any("error", cause))
	case to == breaker.Closed:
		logger.InfoContext(ctx, "circuit breaker closed")
	}
}

func (bs *breakers) stats() []breaker.Stats {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	all := make([]breaker.Stats, 0, len(bs.byName)+1)
	for _, d := range bs.byName {
		all = append(all, d.breaker.Stats())
	}
	if bs.others != nil {
		all = append(all, bs.others.breaker.Stats())
	}
	slices.SortFunc(all, func(a, b breaker.Stats) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// hostOf is the default name of a request's breaker.
func hostOf(req *http.Request) string {
	if req.URL == nil {
		return ""
	}
	host := strings.TrimSuffix(strings.ToLower(req.URL.Host), ":") // as http.NewRequest does
	switch req.URL.Scheme {
	case "https":
		return strings.TrimSuffix(host, ":443")
	case "http":
		return strings.TrimSuffix(host, ":80")
	default:
		return host
	}
}
