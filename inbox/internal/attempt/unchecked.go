package attempt

import (
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// After a failover or a restore, the database may lack the commits of earlier messages. A source that
// checks for such lost commits binds its messages to the server that it has checked, in [Item.OnlyOn].
// Any other server is unchecked, and those messages must not take effect there.
// Likewise, the poller binds a stored message to the server from which it took the row.

// isBound reports whether the item may take effect only on one server.
func (it *Item) isBound() bool { return !it.OnlyOn.Started.IsZero() }

// checkServer stops the attempt if it has reached another server than the one that the item is bound to.
// As in a shutdown, the message then goes back to its source and uses no attempt.
func (it *Item) checkServer() result.Result {
	if !it.isBound() || it.server.Is(it.OnlyOn) {
		return result.Result{}
	}
	return result.Result{Kind: result.EngineFailed, Err: lostcommits.ErrUnchecked, Stopped: lostcommits.ErrUnchecked}
}
