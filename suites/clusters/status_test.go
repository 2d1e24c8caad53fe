package clusters_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/schema"
)

// statusEvery is how often a situation judges its system, as "semel check" does.
const statusEvery = 2 * time.Second

// status watches a system as an operator does.
type status struct {
	// read returns the present state.
	read func() *health.State

	// stop ends the watch. It returns the last summary and error of each kind of concern that has needed a person.
	stop func() map[health.Kind]string
}

func watchStatus(t *testing.T, d *database) *status {
	t.Helper()
	pool, store := connect(t, d.directURL(operatorRole)), health.NewStore(schema.Default)
	t.Cleanup(pool.Close)
	s := &status{read: func() *health.State { return store.Read(t.Context(), pool) }}

	ctx, cancel := context.WithCancel(t.Context())
	alarms := map[health.Kind]string{}
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil {
			concerns := health.Judge(s.read())
			for i := range concerns {
				if c := &concerns[i]; c.Severity == health.NeedsPerson {
					alarms[c.Kind] = c.Summary() + ": " + c.Error
				}
			}
			select {
			case <-ctx.Done():
			case <-time.After(statusEvery):
			}
		}
	})
	s.stop = func() map[health.Kind]string {
		cancel()
		watching.Wait()
		return alarms
	}
	t.Cleanup(func() { s.stop() })
	return s
}

// hasLastingOutage reports whether a consumer has an outage whose error contains cause, and that would
// need a person in five minutes.
func (s *status) hasLastingOutage(cause string) bool {
	state := s.read()
	state.At = state.At.Add(5 * time.Minute)
	return slices.ContainsFunc(health.Judge(state), func(c health.Concern) bool {
		return c.Kind == health.Outage && c.Severity == health.NeedsPerson && strings.Contains(c.Error, cause)
	})
}
