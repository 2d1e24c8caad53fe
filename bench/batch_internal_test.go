package main

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The batch baseline skips duplicates, and a missing effect fails the round.
func TestChecked_BatchConsumer(t *testing.T) {
	services.Postgres(t)
	t.Parallel()

	db, err := newDatabase(t.Context(), 1)
	require.NoError(t, err)
	t.Cleanup(db.drop)
	baseline := &handwritten.BatchConsumer{Pool: db.pool, Work: workOnEach}
	round := func(effects int64, msgs ...*handler.Message) error {
		db.expected.Add(effects)
		s := side{measure: func(ctx context.Context) (float64, error) { return 0, baseline.Handle(ctx, msgs) }}
		_, err := db.checked(s).measure(t.Context())
		return err
	}
	m := newMessages(3)

	require.NoError(t, round(2, m[0], m[1]))
	require.NoError(t, round(1, m[1], m[2], m[2]))
	require.EqualError(t, round(1, m[0]), "4 messages had 3 effects")
}

func TestRun_BatchesAndGrowth(t *testing.T) {
	services.Long(t)
	services.Postgres(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^(batch|growth)`, "-rounds", "1", "-for", "300ms", "-handled", "1000"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Regexp(t, `(?m)^BENCH batch\.vs_inline [0-9.]+ .*mean size [0-9.]+`, stdout.String())
	require.Equal(t, 11, strings.Count(stdout.String(), "BENCH "), stdout.String())
}

// kafka.batch.vs_handwritten is included, because it shares its Run side with queued.kafka_vs_direct.
func TestRun_Queued(t *testing.T) {
	services.Long(t)
	services.Postgres(t)
	services.RealKafka(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^queued|^kafka\.batch`, "-rounds", "1", "-for", "300ms", "-messages", "250"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Regexp(t, `(?m)^BENCH queued\.vs_handwritten [0-9.]+ \(goal >= 0\.85: .*mean size`, stdout.String())
	require.Regexp(t, `(?m)^BENCH queued\.vs_inline [0-9.]+ \(goal >= 6: .*mean size`, stdout.String())
	require.Regexp(t, `(?m)^BENCH queued\.kafka_vs_direct [0-9.]+ \(goal >= 0\.8: .*1000 messages`, stdout.String())
	require.Regexp(t, `(?m)^BENCH kafka\.batch\.vs_handwritten [0-9.]+ \(goal >= 0\.9: .*250 messages`, stdout.String())
}

// Each round checks that every message had one effect, on both sides.
func TestRun_Service(t *testing.T) {
	services.Slow(t)
	services.Postgres(t)
	services.RealKafka(t)
	services.RabbitMQ(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^service\.(kafka|five\.amqp|batch\.amqp)$|^amqp\.batch`, "-rounds", "1", "-messages", "250"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Len(t, regexp.MustCompile(`(?m)^BENCH \S+ [0-9.]+ .*handwritten \d+/s`).FindAllString(stdout.String(), -1), 4, stdout.String())
}
