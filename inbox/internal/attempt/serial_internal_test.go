package attempt

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Processes of two releases must take the same lock. Other consumers and tenants must not.
func TestSerialLock_Number(t *testing.T) {
	t.Parallel()

	number := func(schema, consumer string) int64 {
		return newSerialLock(Config{Serial: true, Schema: schema, Consumer: consumer}, "").number
	}

	require.Equal(t, int64(8565399325799712158), number("semel", "shipping"))
	require.NotEqual(t, number("semel", "shipping"), number("semel", "billing"))
	require.NotEqual(t, number("semel", "shipping"), number("tenant", "shipping"))
}
