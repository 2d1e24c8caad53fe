package attempt

import (
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// isBound reports whether the job may take effect only on one server.
func (j *Job) isBound() bool { return !j.OnlyOn.Started.IsZero() }

// checkServer stops the attempt if the attempt has met a server that the job is not meant for.
// As in a shutdown, the message then goes back to its source and uses no attempt.
func (j *Job) checkServer() result.Result {
	if !j.isBound() || j.server.Is(j.OnlyOn) {
		return result.Result{}
	}
	return result.Result{Kind: result.EngineFailed, Err: lostcommits.ErrUnchecked, Stopped: lostcommits.ErrUnchecked}
}
