package attempt

import (
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// isBound reports whether the item may take effect only on one server.
func (it *Item) isBound() bool { return !it.OnlyOn.Started.IsZero() }

// checkServer stops the attempt if the attempt has met a server that the item is not meant for.
// As in a shutdown, the message then goes back to its source and uses no attempt.
func (it *Item) checkServer() result.Result {
	if !it.isBound() || it.server.Is(it.OnlyOn) {
		return result.Result{}
	}
	return result.Result{Kind: result.EngineFailed, Err: lostcommits.ErrUnchecked, Stopped: lostcommits.ErrUnchecked}
}
