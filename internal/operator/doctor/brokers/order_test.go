package brokers_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// The doctor saw the shared queue of a Strict consumer, and said nothing. It now compares the two,
// and blames neither standbys nor a consumer of another queue.
func TestQueues_Order(t *testing.T) {
	t.Parallel()

	this, shared := []string{"q"}, oneQueue{Type: "quorum", Consumers: 3}
	only := func(level doctor.Level) []doctor.Level { return []doctor.Level{level} }
	tests := []struct {
		name     string
		queue    oneQueue
		ordering inbox.Ordering
		reads    []string
		want     []doctor.Level
	}{
		{name: "Quorum", queue: oneQueue{Type: "quorum"}, ordering: inbox.Strict, reads: this, want: only(doctor.Problem)},
		{name: "Classic", queue: oneQueue{Type: "classic", Shared: true, Consumers: 1}, ordering: inbox.Strict, reads: this, want: only(doctor.Problem)},
		{name: "Standbys", queue: oneQueue{Type: "classic", SingleActiveConsumer: true, Shared: true, Consumers: 3}, ordering: inbox.Strict, reads: this, want: only(doctor.OK)},
		{name: "Exclusive", queue: oneQueue{Type: "classic", Exclusive: true, Consumers: 1}, ordering: inbox.Strict, reads: this, want: only(doctor.OK)},
		{name: "Stopped", queue: oneQueue{Type: "classic"}, ordering: inbox.Strict, reads: this, want: only(doctor.NotChecked)},
		{name: "Priorities", queue: oneQueue{Type: "classic", Exclusive: true, HasPriorities: true}, ordering: inbox.Strict, reads: this, want: only(doctor.Warning)},
		{name: "UnknownSource", queue: shared, ordering: inbox.Strict, want: only(doctor.Warning)},
		{name: "OtherQueue", queue: shared, ordering: inbox.Strict, reads: []string{"other"}},
		{name: "ViaInbox", queue: shared, ordering: inbox.ViaInbox, reads: this, want: only(doctor.Warning)},
		{name: "ViaInboxWithStandbys", queue: oneQueue{Type: "quorum", SingleActiveConsumer: true, Consumers: 3}, ordering: inbox.ViaInbox, reads: this},
		{name: "BestEffort", queue: shared, ordering: inbox.BestEffort, reads: this},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.queue.Name = "q"
			c := doctor.Consumer{Name: "ledger", Settings: dedupstore.Settings{Ordering: tt.ordering.String()}, Reads: tt.reads}

			findings := brokers.Queues(t.Context(), tt.queue, "/", this, []doctor.Consumer{c})

			findings = slices.DeleteFunc(findings, func(f doctor.Finding) bool {
				return !strings.Contains(f.Found, "Strict") && !strings.Contains(f.Found, "ViaInbox")
			})
			require.ElementsMatch(t, tt.want, levels(findings))
		})
	}
}

func TestQueues_SerialConsumersCompete(t *testing.T) {
	t.Parallel()

	c := doctor.Consumer{Name: "ledger", Settings: dedupstore.Settings{Ordering: "serial"}, Reads: []string{"q"}}
	for _, singleActive := range []bool{false, true} {
		queue := oneQueue{Name: "q", Type: "quorum", Consumers: 2, SingleActiveConsumer: singleActive}

		findings := brokers.Queues(t.Context(), queue, "/", c.Reads, []doctor.Consumer{c})

		require.Equal(t, !singleActive, slices.ContainsFunc(findings, func(f doctor.Finding) bool { return strings.Contains(f.Found, "is serial") }))
	}
}
