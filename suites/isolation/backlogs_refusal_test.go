package isolation_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A deploy comes while payments wait in a backlog, and the provider then forbids the first of them.
// That one becomes a dead letter. It must not open the breaker, which would stop all others for 30 s.
func TestBacklogs_ForbiddenAfterADeploy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 12
	for name, keys := range map[string]int{"ManyKeys": 3, "OneKey": 1} {
		eachReplicaCount(t, name, func(t *testing.T, replicas int) {
			b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
			old := b.start(t, p, replicaConfig{})
			b.fillBacklog(t, old, n, keys)
			old.stop()

			var first atomic.Pointer[string]
			p.answer(func(_ context.Context, id string) int {
				first.CompareAndSwap(nil, &id)
				if id == *first.Load() {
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
