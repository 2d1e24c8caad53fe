package doctor

import (
	"fmt"
	"slices"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

const poolCheck = "pool"

// engineConns is the number of connections that the inbox needs in addition to
// its workers.
const engineConns = 2

// limit returns the lowest connection limit. by names the setting that imposes it, in the words that precede
// n in a finding.
func (s Server) limit() (n int, by string) {
	n, by = s.Connections, "max_connections leaves"
	if s.DatabaseConnections >= 0 && s.DatabaseConnections < n {
		n, by = s.DatabaseConnections, "the database's CONNECTION LIMIT is"
	}
	if s.RoleConnections >= 0 && s.RoleConnections < n {
		n, by = s.RoleConnections, "the CONNECTION LIMIT of role "+s.Role+" is"
	}
	return n, by
}

// Pools compares each consumer's pool size with its workers and with the
// server's connection limit. Behind a pooler that limit does not apply to the
// pools.
func (s Server) Pools(consumers []Consumer, pooled bool) []Finding {
	var findings []Finding
	limit, by := s.limit()
	sum, known := 0, 0   // the connections of all pools, and the consumers whose pool size is known
	var counted []string // the ids of the pools in sum, so that a shared pool counts once
	for _, c := range consumers {
		if c.Settings.PoolSize < 1 {
			continue
		}
		known++
		if id := c.Settings.PoolID; id == "" || !slices.Contains(counted, id) {
			counted = append(counted, id)
			sum += c.Settings.PoolSize
		}
		findings = append(findings, c.workersFit())
		if pooled {
			continue
		}
		tooMany := Finding{
			Check: poolCheck, Consumer: c.Name, Level: Problem,
			Found: fmt.Sprintf("its pool can open up to %d connections; %s %d", c.Settings.PoolSize, by, limit),
			Why:   "a refused connection counts as an outage, so the source pauses at peak load",
			Do:    "raise that limit, or lower pool_max_conns and Config.Workers",
		}
		switch {
		case c.Settings.PoolSize > limit:
			findings = append(findings, tooMany)
		case 2*c.Settings.PoolSize > limit:
			tooMany.Level = Warning
			tooMany.Found += ", so a second process does not fit"
			tooMany.Why = "during a rolling deploy two processes run, and one of them cannot connect"
			findings = append(findings, tooMany)
		}
	}
	if pooled || len(counted) < 2 || sum <= limit {
		return findings
	}
	return append(findings, Finding{
		Check: poolCheck, Level: Warning,
		Found: fmt.Sprintf("the pools of %d consumers can open up to %d connections; %s %d", known, sum, by, limit),
		Why:   "at peak load some consumers cannot connect and treat that as an outage",
		Do:    "raise that limit, or lower pool_max_conns; ignore this if these consumers share a pool in one process",
	})
}

// workersFit checks that the handlers of all consumers on c's pool leave [engineConns] connections free, and that
// the other consumers of a service leave c more than one worker.
func (c Consumer) workersFit() Finding {
	if c.Settings.PoolNeeded > 0 {
		return Finding{
			Check: poolCheck, Consumer: c.Name, Level: Warning,
			Found: fmt.Sprintf("it has only 1 worker, because the Config.Workers of other consumers take the pool of %d connections", c.Settings.PoolSize),
			Why:   "each process handles one of its messages at a time, so a slow message delays all others",
			Do:    fmt.Sprintf("set pool_max_conns=%d or more in the pool's connection string, or set this consumer's Config.Workers", c.Settings.PoolNeeded),
		}
	}
	f := Finding{Check: poolCheck, Consumer: c.Name, Level: OK}
	workers, size := transactionsOf(c.Settings), c.Settings.PoolSize
	var others []string
	for _, other := range c.SamePool {
		workers += transactionsOf(other.Settings)
		others = append(others, other.Consumer)
	}
	whose := ""
	if len(others) > 0 {
		whose = " of this consumer and of " + display.Names(others)
	}
	f.Found = fmt.Sprintf("a pool of %s serves %s%s", display.Count(size, "connection"), display.Count(workers, "worker"), whose)
	if workers <= size-engineConns {
		if c.Settings.Workers > workers {
			f.Found = fmt.Sprintf("%d workers take turns on a pool of %d connections", c.Settings.Workers, size)
		}
		return f
	}
	f.Level = Warning
	f.Why = "writes of dead letters, retries and leases, and any relay on this pool, must wait for a handler to release a connection"
	f.Do = fmt.Sprintf("set pool_max_conns=%d in the pool's connection string, or fewer Config.Workers", workers+engineConns)

	// A consumer with more workers than connections would use the connections that a larger pool adds. The
	// consumers that share the pool would still lack some, so the advice is a separate pool.
	if c.Settings.Workers > transactionsOf(c.Settings) && len(others) > 0 {
		f.Found = fmt.Sprintf("the workers%s may ask for %d of %d connections", whose, workers, size)
		f.Do = "give this consumer a pool of its own"
	}
	if len(others) > 0 {
		f.Do += "; or run the parts in a semel.Service, which shares the pool safely"
	}
	return f
}

// transactionsOf returns how many connections a consumer's handlers may hold at once. If the consumer has more
// workers than that, they take turns on those connections.
func transactionsOf(s dedupstore.Settings) int { return min(s.Workers, max(s.PoolSize-engineConns, 1)) }
