package dlqstore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

func TestLoadMany(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 5, "order %s", "1 hour")
	b.exec(t, `UPDATE semel.dead_letters SET payload = (ARRAY['1234', NULL, '12345', '1'])[id]::bytea WHERE id < 5`)
	b.exec(t, `UPDATE semel.dead_letters SET header_names = ARRAY[$1], header_values = '{k1}', header_tags = '*' WHERE id = 4`, handler.HeaderKeyID)

	letters, err := b.store.LoadMany(t.Context(), b.pool, 4, 1, 2, 3, 4, 6)

	require.NoError(t, err)
	require.Equal(t, map[int64]*dlq.Letter{1: b.load(t, 1), 2: b.load(t, 2)}, letters)
}
