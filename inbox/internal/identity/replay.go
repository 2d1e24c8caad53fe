package identity

import (
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

// mayHaveNewID reports whether the message replays a dead letter, and might get another id today than the
// letter has. For example, Config.ID was set after the letter was written.
//
// If this process has no Config.ID, a letter with a usable id keeps that id. The process may be one that only
// calls Inbox.Work, while the process that wrote the letter has a Config.ID. A timer always keeps its id,
// because Config.ID could give it the id of the message that set the timer.
func (r *Rules) mayHaveNewID(it *attempt.Item) bool {
	if it.Replay == nil || it.Message.Origin.Transport == producers.Timer {
		return false
	}
	return r.ID != nil || it.Replay.Reason == dlq.BadID || it.Replay.MessageID == Surrogate(it.Replay.Message)
}

// withNewID returns the identity of a replay, which runs under the letter's id. A resent copy would get the
// identity current. If that has another id, the replay also claims it, as NewID.
func (r *Rules) withNewID(it *attempt.Item, current attempt.Identity) attempt.Identity {
	identity := r.WithoutUserCode(it)
	identity.LacksID = current.LacksID
	switch {
	case deadletters.MismatchID(current.ID, identity.Fingerprint.Int64) == identity.ID:
		// The letter's id was derived from the current id, because the message was a mismatch. So the current id
		// belongs to another message, and the replay must not claim it.
		identity.ReusedID = new(current.ID)
	case current.ID != it.Replay.MessageID && !current.Surrogate:
		identity.NewID = &attempt.NewID{ID: current.ID, Fingerprint: current.Fingerprint, Shadow: r.Shadow}
	}
	return identity
}
