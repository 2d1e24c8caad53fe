package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/examples/internal/example"
)

// meter samples CPU time per component from /proc during the load. Create one
// with [newMeter] and call run.
type meter struct {
	collector   *collector
	database    int // PID of the postmaster; 0 if it is on another machine
	first, last reading
}

// reading holds the cumulative CPU times at one instant.
type reading struct {
	at                        time.Time
	machine, database, parent time.Duration
	children                  map[int]time.Duration
}

// newMeter returns a meter for this process, its children and a local database.
func newMeter(ctx context.Context, pool *pgxpool.Pool, c *collector) (*meter, error) {
	m := &meter{collector: c}
	var backend int
	if err := pool.QueryRow(ctx, `SELECT pg_backend_pid()`).Scan(&backend); err != nil {
		return nil, fmt.Errorf("query backend PID: %w", err)
	}
	if p, ok := readProcess(backend); ok && strings.HasPrefix(p.name, "postgres") {
		m.database = p.parent
	}
	return m, nil
}

// run measures until ctx ends.
func (m *meter) run(ctx context.Context) error {
	for example.Wait(ctx, 500*time.Millisecond) == nil {
		if m.collector.sum().Began.IsZero() {
			continue
		}
		m.last = m.read()
		if m.first.at.IsZero() {
			m.first = m.last
		}
	}
	return nil
}

func (m *meter) read() reading {
	r := reading{at: time.Now(), machine: machineCPUTime(), children: make(map[int]time.Duration)}
	if m.database != 0 {
		r.database = treeCPUTime(m.database)
	}
	parent, _ := readProcess(os.Getpid())
	r.parent = parent.own
	writers, relays := m.collector.processes()
	for _, pid := range append(writers, relays...) {
		r.children[pid] = m.last.children[pid] // a killed process keeps its last value
		if p, ok := readProcess(pid); ok {
			r.children[pid] = p.own
		}
	}
	return r
}

// share is a component's CPU usage in percent of one core.
type share struct {
	name    string
	percent int64
}

// shares returns the CPU usage of the whole machine, followed by that of each
// component. It returns nil without /proc.
func (m *meter) shares(ownKafka bool) []share {
	took := m.last.at.Sub(m.first.at)
	if took <= 0 || m.last.machine == 0 {
		return nil
	}
	writers, relays := m.collector.processes()
	children := func(pids []int) (spent time.Duration) {
		for _, pid := range pids {
			spent += m.last.children[pid] - m.first.children[pid]
		}
		return spent
	}
	self, others := "the parent process", "everything else, including a local Kafka"
	if ownKafka {
		self, others = "Kafka and the parent process", "everything else"
	}
	shares := []share{
		{"whole machine", percent(m.last.machine-m.first.machine, took)},
		{"PostgreSQL", percent(m.last.database-m.first.database, took)},
		{"the relays", percent(children(relays), took)},
		{"the writer", percent(children(writers), took)},
		{self, percent(m.last.parent-m.first.parent, took)},
	}
	rest := shares[0].percent
	for _, s := range shares[1:] {
		rest -= s.percent
	}
	return append(shares, share{others, max(0, rest)})
}

func percent(part, whole time.Duration) int64 { return int64(100 * part / max(whole, 1)) }
