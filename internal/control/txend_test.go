package control_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/control"
)

// A handler writes to two outboxes, and its goroutine writes after the commit. No wake-up is lost.
func TestAtTxEnd(t *testing.T) {
	t.Parallel()

	var woken string
	a, b := func() { woken += "a" }, func() { woken += "b" }
	end := &control.TxEnd{Context: t.Context()}
	ctx := context.WithoutCancel(end)

	control.AtTxEnd(ctx, &a)
	control.AtTxEnd(ctx, &a)
	require.Empty(t, woken)

	control.AtTxEnd(ctx, &b)
	end.Reach()
	require.Equal(t, "ab", woken)

	control.AtTxEnd(ctx, &a)
	control.AtTxEnd(t.Context(), &b)
	require.Equal(t, "abab", woken)
}
