package login

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"
)

// A file often mixes the costs of htpasswd and semel passwd. The rounds of
// bcrypt stand for the time, which a test cannot measure reliably.
func TestCheck_SameWorkForEveryName(t *testing.T) {
	t.Parallel()

	salted := strings.Repeat("e", 53)
	all, err := parseUsers("cheap:$2y$04$" + salted + "\ncostly:$2y$06$" + salted)
	require.NoError(t, err)

	for _, name := range []string{"cheap", "costly", "unknown", ""} {
		rounds := 0
		right := all.check(name, "guess", func(hash, password []byte) error {
			cost, err := bcrypt.Cost(hash)
			require.NoError(t, err)
			rounds += 1 << cost
			err = bcrypt.CompareHashAndPassword(hash, password)
			require.ErrorIs(t, err, bcrypt.ErrMismatchedHashAndPassword, "bcrypt refuses a malformed hash without work")
			return err
		})
		require.False(t, right)
		require.Equal(t, 1<<6, rounds, name)
	}
}

func TestThrottle_BoundedByNewNames(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		guesses, checks := newThrottle(), 0
		for start := time.Now(); time.Since(start) < 10*time.Minute && checks < 10_000; {
			guesses.try(t.Context(), fmt.Sprint(checks), netip.MustParseAddr("192.0.2.1"), func() bool { checks++; return false })
		}

		require.Equal(t, 5*600, checks)
		require.Less(t, len(guesses.forgiven), 200)
	})
}
