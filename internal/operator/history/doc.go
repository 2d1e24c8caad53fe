// Package history tells an operator what happened to a message, an event or a consumer.
//
// [Store.Find] collects the history of one id, key or correlation id over all consumers.
// The other methods of [Store] read the recorded activity of consumers and relays. No
// method returns a payload or a header, but errors and keys are the application's text.
//
//	s, err := history.NewStore("").Find(ctx, pool, "order-4711")
//	if err != nil {
//		return err
//	}
//	for _, entry := range s.Timeline() {
//		fmt.Println(entry.At, entry.Kind, entry.Detail, entry.Error)
//	}
//
// # Recorded activity
//
// Each process collects its activity in memory. It writes every 10 seconds, and when Run
// or Work returns. A crash loses the last seconds, and a full buffer drops details; see
// [Figure.Unrecorded]. Activity is therefore no proof of an effect. Only the claim is: the
// message's record, which is written in the handler's transaction.
//
// One write of activity holds about 3,000 failed attempts, and only counts the others. It runs outside
// the messages' transactions, so its failure affects no message.
//
// The record of a handled message has neither key nor correlation id. A search by those finds
// the message through a failed attempt, a dead letter, an inbox row or an event. A key also finds its calls.
// With inbox.ActivityAll, such a search finds every message within the activity's retention,
// at some cost in throughput.
//
// # Two messages with one id
//
// A mismatch has a known id and other content. It is a message of its own in the history, with its own
// attempts and calls. Its replay or discard overwrites the time in the first message's record, so that
// handling has a time only with inbox.ActivityAll, or if it was a replay too.
//
// A search by id finds a mismatch through its dead letter. If that is purged, or shadow mode has written
// none, search for the key. It finds the mismatch if that has made a call.
//
// # Timers
//
// A timer is a message that a consumer handles later. If a handler sets it, that handler's message is its cause.
// A history has the timers that its messages have set, while these are scheduled, in the inbox
// or among the dead letters. It follows those to their own timers, up to 100 in all.
// A cancelled timer leaves no trace, and the record of a handled one does not name its cause.
//
// A named timer that renews itself stays in the history of its first message and of each renewal.
// If an operator has run the timer of a schedule, its history also has the extra run that this timer has started.
// Any other chain of timers breaks at a handled timer. For example, a message sets timer A, and A's handler
// sets timer B. The record of the handled A does not name the message, so nothing links B to that message.
//
// The history still has the chain's dead timers, if one of the history's messages, timers or events has kept the
// correlation id. A search for B's name, key or correlation id always finds B. If the first message had no
// correlation id, its own id serves as one. With inbox.ActivityAll, key and correlation id also find the
// handled timers.
//
// Timers and events name their cause by the producer's id. If the inbox's Config.ID gives a
// message another id, search for both.
//
// # Large outboxes
//
// Without two optional indexes, Find searches only some events by aggregate id and correlation id:
// see "Searching a large outbox" in docs/reference/outbox.md.
package history
