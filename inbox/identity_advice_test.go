package inbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Kafka records have an unrelated header "id", or have no headers on a broker without topic ids.
// Their dead letters name the cause and point to Config.ID. A caller's own loop can lack positions on any broker.
func TestIDs_Advice(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	first, second, bare := withHeaders("id", "tenant-7"), withHeaders("id", "tenant-7"), withHeaders()
	second.Payload = []byte("[]")
	bare.Origin = handler.Origin{Transport: "kafka", Topic: "orders"}

	for _, msg := range []*handler.Message{first, second, bare} {
		_, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
	}

	for _, advice := range []string{`%header "id"%Config.ID%`, `%no topic ids%own loop%Config.ID%`} {
		require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM dead_letters WHERE errors[1] LIKE $1`, advice), advice)
	}
}
