package doctor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/schema"
)

func TestConsumers(t *testing.T) {
	t.Parallel()

	recorded := []dedupstore.ConsumerSettings{
		{Consumer: "billing"},
		{Consumer: "shipping", Settings: dedupstore.Settings{Retention: 14 * day}, NotedAt: time.Now()},
	}
	tests := []struct {
		name      string
		only      string
		retention time.Duration
		want      []doctor.Consumer
	}{
		{name: "All", want: []doctor.Consumer{
			{Name: "billing"},
			{Name: "shipping", Recorded: true, Settings: dedupstore.Settings{Retention: 14 * day}, Retention: 14 * day},
		}},
		{name: "One", only: "billing", want: []doctor.Consumer{{Name: "billing"}}},
		{name: "NotStartedYet", only: "new", retention: day, want: []doctor.Consumer{{Name: "new", Retention: day}}},
		{name: "AssumedRetention", retention: 30 * day, want: []doctor.Consumer{
			{Name: "billing", Retention: 30 * day},
			{Name: "shipping", Recorded: true, Settings: dedupstore.Settings{Retention: 14 * day}, Retention: 30 * day},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, doctor.Consumers(recorded, tt.only, tt.retention))
		})
	}
}

// Unknown settings always produce a finding.
func TestSettings(t *testing.T) {
	t.Parallel()

	require.Empty(t, doctor.Settings([]doctor.Consumer{shipping()}))

	findings := doctor.Settings([]doctor.Consumer{shipping(), {Name: "billing"}})
	require.Len(t, findings, 1)
	require.Equal(t, doctor.NotChecked, findings[0].Level)
	require.Equal(t, "billing", findings[0].Consumer)
	require.Contains(t, findings[0].Found, "has not started with this version")
	require.False(t, findings[0].Failed, "missing settings are not an error")

	findings = doctor.Settings(nil)
	require.Len(t, findings, 1)
	require.Equal(t, "no consumer is registered", findings[0].Found)
}

// An operator's role reads each group once, the latest first.
func TestReadSources(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec(t, db, `
		INSERT INTO consumers (id, name, provider_retention) VALUES
			(consumer_id('other'), 'other', NULL), (consumer_id('payments'), 'payments', '32 days'), (consumer_id('shipping'), 'shipping', NULL);
		INSERT INTO partition_offsets (consumer_id, source, written_at, partition, topic, topic_id, first_offset, next_offset) VALUES
			(consumer_id('shipping'), 'former', now() - interval '1 day', 0, 'orders', '', 0, 0),
			(consumer_id('shipping'), 'shop', now() - interval '2 days', 0, 'orders', '', 0, 0),
			(consumer_id('shipping'), 'shop', now(), 1, 'orders', '', 0, 0),
			(consumer_id('other'), 'other', now(), 0, 'orders', '', 0, 0)`)
	consumers := []doctor.Consumer{{Name: "payments"}, {Name: "planned"}, {Name: "shipping"}}
	_, operator := role(t, db, "", schema.Operator)

	require.NoError(t, doctor.ReadSources(t.Context(), operator, db.Schema, consumers))

	require.Equal(t, []doctor.Consumer{
		{Name: "payments", Groups: []string{}, HasWebhooks: true}, {Name: "planned"}, {Name: "shipping", Groups: []string{"shop", "former"}},
	}, consumers)

	_, relay := role(t, db, "", schema.Relay)
	require.ErrorContains(t, doctor.ReadSources(t.Context(), relay, db.Schema, consumers), "permission denied")
}
