package inbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// A redelivery with a repeated id header moves to an id of its own, and is a duplicate there.
// That proves nothing for another message that waits for the shared id.
func TestRepeatedID_WaiterIsNoCopyOfAMovedMessage(t *testing.T) {
	t.Parallel()

	var locks idLocks
	shared := dedup.MessageID("order-1")
	holder, waiter := &inflight{}, &inflight{in: &Inbox{}}
	locks.take(shared, holder)
	end := locks.take(shared, waiter)

	holder.ID = dedup.MessageID("its own")
	locks.leave(shared, handler.Duplicate)

	require.False(t, waiter.duplicates(end))
}
