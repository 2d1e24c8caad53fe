package doctor

import "fmt"

const poolCheck = "pool"

// engineConns is the number of connections that the inbox needs in addition to
// its workers.
const engineConns = 2

// limit returns the lowest connection limit and the setting that imposes it.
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
	sum, known := 0, 0
	for _, c := range consumers {
		if c.Settings.PoolSize < 1 {
			continue
		}
		known++
		sum += c.Settings.PoolSize
		if c.Settings.Workers > c.Settings.PoolSize-engineConns {
			findings = append(findings, Finding{
				Check: poolCheck, Consumer: c.Name, Level: Warning,
				Found: fmt.Sprintf("%d workers share a pool of %d connections", c.Settings.Workers, c.Settings.PoolSize),
				Why:   "writes of dead letters, retries and leases must wait for a handler to release a connection",
				Do:    fmt.Sprintf("set pool_max_conns=%d in the pool's connection string, or fewer Config.Workers", c.Settings.Workers+engineConns),
			})
		} else {
			findings = append(findings, Finding{
				Check: poolCheck, Consumer: c.Name, Level: OK,
				Found: fmt.Sprintf("%d workers have a pool of %d connections", c.Settings.Workers, c.Settings.PoolSize),
			})
		}
		if pooled {
			continue
		}
		tooMany := Finding{
			Check: poolCheck, Consumer: c.Name, Level: Problem,
			Found: fmt.Sprintf("its pool may have %d connections; %s %d", c.Settings.PoolSize, by, limit),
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
	if pooled || known < 2 || sum <= limit {
		return findings
	}
	return append(findings, Finding{
		Check: poolCheck, Level: Warning,
		Found: fmt.Sprintf("the pools of %d consumers may have %d connections; %s %d", known, sum, by, limit),
		Why:   "at peak load some consumers cannot connect and treat that as an outage",
		Do:    "raise that limit, or lower pool_max_conns; ignore this if these consumers share a pool in one process",
	})
}
