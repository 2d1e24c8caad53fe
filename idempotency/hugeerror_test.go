package idempotency_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

// A handler returns a huge error. The log has only its beginning.
func TestHandler_HugeErrorInTheLog(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{}).Handler(func(http.ResponseWriter, *http.Request, pgx.Tx) error {
		return errors.New("invalid " + strings.Repeat("x", 1<<20))
	})

	require.Equal(t, http.StatusInternalServerError, post(h, "key-1").Status)

	require.True(t, b.log.Has("request failed", "invalid x"))
	require.Less(t, len(b.log.String()), 100<<10)
}
