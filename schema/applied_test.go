package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// Every program reads schema_migrations at startup. An out-of-range applied_at
// must not prevent the start or make the migration appear unapplied.
func TestApplied_OutOfRangeTime(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, at := range []string{"infinity", "-infinity", "0044-03-15 BC", "0001-01-01 00:00Z", "20000-01-01"} {
		t.Run(at, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.up(t)
			b.exec(t, `UPDATE semel.schema_migrations SET applied_at = '`+at+`' WHERE version >= 3`)

			require.NoError(t, schema.Check(t.Context(), b.pool, b.name))
			done, err := schema.Up(t.Context(), b.pool, b.name, 0)
			require.NoError(t, err)
			require.Empty(t, done)
			status, err := schema.Status(t.Context(), b.pool, b.name)
			require.NoError(t, err)
			require.Len(t, status, schema.Version)
			for _, m := range status {
				require.True(t, m.Applied, m.Name)
			}
			done, err = schema.Down(t.Context(), b.pool, b.name, schema.Version-1)
			require.NoError(t, err)
			require.Len(t, done, 1)
			status, err = schema.Status(t.Context(), b.pool, b.name)
			require.NoError(t, err)
			require.False(t, status[schema.Version-1].Applied)
		})
	}
}
