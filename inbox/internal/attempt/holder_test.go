package attempt_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/internal/postgres/primary"
)

// Searches fill the pool, while a start check of their schema has a spare connection. Each search once
// kept its connection of the pool until that check had ended.
func TestFindHolder_FullPool(t *testing.T) {
	t.Parallel()

	b := setup(t)
	held, free := b.job(1, "ok"), b.job(2, "ok")
	holder, err := b.NewPool(t, 1).Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, holder.Rollback(t.Context())) }()
	_, err = holder.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES ($1, $2, 1)`,
		dedup.ConsumerID("shipping"), held.ID)
	require.NoError(t, err)
	pool := b.NewPool(t, 1)
	check, err := primary.SpareOf(pool, primary.Checks).Acquire(t.Context(), b.Schema)
	require.NoError(t, err)
	defer check.Release()
	runner := newRunner(t, b.DB, pool)

	var searches errgroup.Group
	var found [3]string
	for i, item := range []*attempt.Item{held, free, held} {
		searches.Go(func() (err error) {
			found[i], err = runner.FindHolder(t.Context(), item)
			return err
		})
	}

	require.NoError(t, searches.Wait())
	require.Contains(t, found[0], fmt.Sprint("pid ", holder.Conn().PgConn().PID()))
	require.Empty(t, found[1])
	require.Equal(t, found[0], found[2])
	require.Zero(t, primary.SpareOf(pool, primary.Probes).Users())
}
