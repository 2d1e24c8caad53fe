package isolation_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A deploy comes while payments wait in a line, and the provider then forbids the first of them.
// That one becomes a dead letter. It must not open the breaker, which would stop all others for 30 s.
func TestLines_ForbiddenAfterADeploy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 12
	for name, keys := range map[string]int{"ManyKeys": 3, "OneKey": 1} {
		eachReplicaCount(t, name, func(t *testing.T, replicas int) {
			b, p := setupLines(t), newBank(http.StatusServiceUnavailable)
			old := b.start(t, p, replicaConfig{})
			sent := b.fillLine(t, old, n, keys)
			old.stop()
			b.Exec(t, `UPDATE inbox_messages SET waits_until = NULL`) // so the first trial takes the oldest payment

			p.answer(func(_ context.Context, id string) int {
				if id == sent[0].ID {
					return http.StatusForbidden
				}
				return http.StatusOK
			})
			for range replicas {
				b.start(t, p, replicaConfig{})
			}

			testkit.AwaitWithin(t, "the other payments", 25*time.Second, func() bool { return b.paid(t, "troubled") == n-1 })
			testkit.Await(t, "the dead letter", func() bool { return len(b.Letters(t)) > 0 })
			require.Len(t, b.Letters(t), 1)
		})
	}
}
