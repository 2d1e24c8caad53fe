package systemtest_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/outbox"
)

// A service routes by aggregate type in the last release, which records no target for that route. It may have had
// a fixed topic before. Its upgraded relay starts beside the old one or after it, the old one can return, and
// a relay to another topic is refused from then on.
func TestUpgrade_RouteByAggregateType(t *testing.T) {
	t.Parallel()

	const source = "testdata/destination/main.go"
	last, current := release.Last.Build(t, source), release.BuildCurrent(t, source)
	tests := []struct {
		name                  string
		hadTopic, isRecreated bool
	}{
		{name: "Rolling"},
		{name: "RollingAfterAFixedTopic", hadTopic: true},
		{name: "RecreatedAfterAFixedTopic", hadTopic: true, isRecreated: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db, topic := pgtest.New(t), brokertest.NewTopic(t, brokertest.TopicConfig{Partitions: 1})
			command := func(binary, fixedTopic string) *exec.Cmd {
				return exec.Command(binary, db.URL, db.Schema, strings.Join(topic.Brokers, ","), fixedTopic)
			}
			await := func(query string, args ...any) {
				testkit.Await(t, query, func() (reached bool) {
					require.NoError(t, db.Pool.QueryRow(t.Context(), query, args...).Scan(&reached))
					return reached
				})
			}
			var started int
			start := func(binary, fixedTopic string) (stop func()) {
				cmd := command(binary, fixedTopic)
				cmd.Stderr = t.Output()
				process, err := child.Start(cmd)
				require.NoError(t, err)
				t.Cleanup(process.Kill)
				started++
				await(`SELECT count(*) = $1 FROM activity_processes`, started)
				require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
					return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: topic.Name, AggregateID: "1", Type: "Paid"})
				}))
				await(`SELECT count(*) = 0 FROM outbox WHERE published_at IS NULL`)
				return func() {
					require.NoError(t, process.CloseInput())
					require.NoError(t, process.Wait())
				}
			}
			if tt.hadTopic {
				start(last, topic.Name)()
			}
			if stop := start(last, ""); tt.isRecreated {
				stop()
			}

			start(current, "")
			start(last, "")

			for _, binary := range []string{last, current} {
				var log testkit.Log
				cmd := command(binary, "audit")
				cmd.Stderr = &log
				process, err := child.Start(cmd)
				require.NoError(t, err)
				t.Cleanup(process.Kill)
				testkit.Await(t, "a refusal", func() bool { return strings.Contains(log.String(), "only a part of the events") })
				require.Contains(t, log.String(), `the outbox publishes to "kafka *"`)
			}
		})
	}
}
