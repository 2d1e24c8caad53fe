package relay

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/schema"
)

// An idle relay polls rarely, so a new event could wait long. Therefore an outbox.Writer sends a
// hint, a wake-up in memory, to the relays of its process. Another process may own the event's
// shard, so those relays forward the hint with NOTIFY.
//
// Unlike a user's call of Wake, a hint never makes the reader poll sooner than [quickPoll]
// after its last poll. So steady traffic still forms batches.

const (
	// If a process runs more than maxHinted relays with one schema name, a write wakes none of
	// them. A writer knows its schema, but not its database. With a database for each tenant, each
	// write would otherwise make the relays of all tenants poll.
	maxHinted = 4

	// forwardEvery is the minimum interval between hints to other processes. After a hint, their readers
	// poll at short intervals, three times within forwardEvery.
	forwardEvery = 4 * quickPoll

	// hintPayload marks a notification as a hint.
	hintPayload = "hint"
)

// receivers has the running relays of this process by schema. It is a package variable because a
// writer has no reference to a relay.
var receivers = struct {
	sync.RWMutex
	of map[string][]*hintReceiver
}{of: make(map[string][]*hintReceiver)}

// Hint tells the relays of this process that events have committed, or are about to.
// It does no I/O, and is safe for concurrent use.
func Hint(schemaName string) {
	receivers.RLock()
	defer receivers.RUnlock()
	all := receivers.of[cmp.Or(schemaName, schema.Default)]
	if len(all) > maxHinted {
		return
	}
	for _, h := range all {
		h.reader.send()
		h.forward.send()
	}
}

// hintReceiver passes the hints of this process to a run's reader, and to the other relays.
type hintReceiver struct {
	*env
	state *state

	// [Hint] sends both signals. reader wakes the relay's own reader, and forward wakes [hintReceiver.run].
	reader, forward signal
}

// run forwards the hints of this process to the other relays, until ctx ends.
func (h *hintReceiver) run(ctx context.Context) {
	h.register()
	defer h.unregister()
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.forward:
		}
		// If this relay follows PostgreSQL's log, the others usually do so too, and need no hint.
		if !h.ownsAllShards() && !h.counters.followsLog.Load() {
			_ = Notify(ctx, h.db.pool, ChannelOf(h.cfg.Schema), hintPayload) // After an error, their next poll finds the events.
		}
		pace.Sleep(forwardEvery, ctx.Done())
	}
}

func (h *hintReceiver) ownsAllShards() bool {
	h.state.mu.Lock()
	defer h.state.mu.Unlock()
	return h.state.leases.Held() == lease.Share(0, 1) // The share of a single relay has all leases.
}

func (h *hintReceiver) register() {
	receivers.Lock()
	defer receivers.Unlock()
	receivers.of[h.cfg.Schema] = append(receivers.of[h.cfg.Schema], h)
}

func (h *hintReceiver) unregister() {
	receivers.Lock()
	defer receivers.Unlock()
	name := h.cfg.Schema
	receivers.of[name] = slices.DeleteFunc(receivers.of[name], func(other *hintReceiver) bool { return other == h })
	if len(receivers.of[name]) == 0 {
		delete(receivers.of, name)
	}
}
