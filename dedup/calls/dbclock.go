package calls

import (
	"sync"
	"time"
)

// maxDrift is the most by which two clocks are taken to differ in speed: one part in so many.
const maxDrift = 5000

// dbClock converts the database's times to this process's. A statement reads the database's clock at some time
// during its round trip, so one reading is uncertain by that trip. On a busy machine, most trips are longer than
// the window of a turn. So dbClock combines its readings, and is as certain as the quickest recent one.
//
// The zero value is ready, and safe for concurrent use.
type dbClock struct {
	mu   sync.Mutex // guards last
	last reading
}

// reading says that the database's clock showed db at some local time from earliest to latest.
type reading struct {
	db               time.Duration // since the Unix epoch
	earliest, latest time.Time
}

// at returns the reading that r implies for another time of the database.
func (r reading) at(db time.Duration) reading {
	passed := db - r.db
	drift := passed.Abs() / maxDrift
	return reading{db, r.earliest.Add(passed - drift), r.latest.Add(passed + drift)}
}

// note returns r, narrowed by the earlier readings. If those contradict it, a clock has jumped or another server
// has responded, and r replaces them.
func (c *dbClock) note(r reading) reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.last.at(r.db)
	if known.earliest.Before(r.latest) && known.latest.After(r.earliest) {
		if known.earliest.After(r.earliest) {
			r.earliest = known.earliest
		}
		if known.latest.Before(r.latest) {
			r.latest = known.latest
		}
	}
	c.last = r
	return r
}

// uncertainty returns the width of the latest reading.
func (c *dbClock) uncertainty() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.latest.Sub(c.last.earliest)
}
