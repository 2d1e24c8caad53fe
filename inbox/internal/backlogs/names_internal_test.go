package backlogs

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/tables/stored"
)

func TestScheduler_Name(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newScheduler(4, 16, nil)
		join := func(b *breaker.Breaker, current string) string {
			name, _ := s.Name(b, current)
			s.Join(&stored.Place{Backlog: name, Breaker: b})
			return name
		}
		newBreaker := func() *breaker.Breaker { return breaker.New("a", breaker.Config{}) }
		require.Equal(t, "a", join(newBreaker(), ""))
		time.Sleep(time.Second)

		first := newBreaker()
		require.Equal(t, "a", join(first, "a"), "it replaces an evicted breaker")
		require.Equal(t, "a (2)", join(newBreaker(), "a"))
		require.Equal(t, "a (3)", join(first, "a (2)"), "another process has put the message there, so it must not move back")
		for range 10 {
			join(newBreaker(), "")
		}
		require.Equal(t, "a (6)", join(newBreaker(), ""))
	})
}
