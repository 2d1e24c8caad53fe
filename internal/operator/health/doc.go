// Package health reads the state of an installation, and decides which problems need a person. The
// command, the console and the metrics are views of that state, so they cannot disagree. Each problem that
// the package finds is a [Concern].
//
//	overview := health.Summarize(health.NewStore(schemaName).Read(ctx, pool))
//	for _, c := range overview.Concerns {
//		fmt.Println(c.Severity, c.Summary(), c.Action())
//	}
//
// [Store.Read] only reads. [Judge] and [Summarize] are pure functions, and all thresholds stand
// in thresholds.go. advice.go has the advice for each kind.
// A part that cannot be read becomes a concern of the kind [Unreadable].
//
// # When a concern needs a person
//
//   - lost_commits, resend, deleted, dead_letters, unknown_calls and quarantine: at once.
//   - untyped: at once, when a Mux's custom fallback skips a message without a type.
//   - rejected: at once, when another service refuses the credentials.
//   - disk_full: at once, and until no write has met a full disk for 2 minutes.
//   - stalled: at once, when the database answers but Semel's own statements keep failing.
//   - too_old: at once, when many messages in a row are older than the retention.
//   - unordered: at once, when a source has evidence that it does not keep the order. Also when Strict has
//     processed 20 messages and none had a key. If earlier ones had keys, the rules for a routine reason
//     apply too: see "Messages without an effect" below. One message with a key ends the concern, and so does
//     an hour without a keyless one.
//   - shared_breaker: at once, when messages wait for the breaker that accounts share beyond MaxBreakers.
//   - no_relay: when an event has waited for 30 seconds.
//   - stopped: 2 minutes after the last sign of Run or Work.
//   - unwatched: when the detection of lost commits has not run for 2 minutes.
//   - failing, no_effect and refused: after 3 minutes, as the next sections describe. Panics count at once.
//   - failing_events: after 3 minutes, or when such an event is 5 minutes old.
//   - outage: after 5 minutes, even if the consumer worked for up to a minute in between.
//   - no_broker: after 5 minutes, or when an event is that old. At once if the broker refuses a publisher's Declare with 406.
//   - stopped_events: at once, when a relay reports that MaxBlocked has stopped an aggregate type.
//   - wrong_destination: at once, when a running relay has stopped because the outbox has another destination.
//   - source_refused: at once, when a service runs without a source that has refused its start.
//   - unscheduled: when a process has failed to check the timer of its schedule for 2 minutes.
//   - late_events: when an event has waited for 5 minutes, behind no failed one.
//   - blocked_keys: when messages wait behind a dead letter, or behind one that has failed for 5 minutes.
//     If 10,000 wait, that time does not matter.
//   - no_worker: when a stored message has been ready for 5 minutes, or for 2 without a known worker.
//   - lagging: when 1,000 messages have waited in the broker for 15 minutes, and their number does not shrink.
//   - held: when a stored message has waited for a breaker for an hour (see [AccountBacklog]). An open breaker is also an outage.
//     If its backlog has advanced under MaxRate within that hour, the message may wait for a day.
//   - paused: an hour after an operator's pause.
//   - old_snapshot: when a snapshot is 2 hours old. For another role's snapshot, the consumers' activity shows the age.
//   - wraparound: when a database of the server is a billion transactions old.
//   - going_back: never. The consumer reads lost records again.
//   - duplicates: never. It is shown from 60 a minute, if they are a fifth of the messages.
//
// The kinds failing, held, paused, outage, unwatched, unscheduled, no_broker and failing_events are
// listed as soon as they begin. While a whole consumer is stopped, paused or in an outage, its waiting messages
// raise no concern of their own. When it continues, its workers get 5 minutes to catch up.
//
// A consumer that calls neither Run nor Work never counts as stopped, but its stored messages
// still raise no_worker. With ActivityOff, a consumer does not report stopped, untyped,
// no_effect, refused, unordered, unwatched or disk_full. A retired consumer's dead letters, due timers and stored
// messages still need a person. Until an operator retires a stopped consumer, its concern stays, even after its
// activity is purged.
//
// # Failing consumers
//
// A failure needs no person if the next attempt succeeds. A consumer is failing in these cases:
//
//   - One message first failed 3 minutes ago. It has failed 4 times, or has failed again a
//     minute or more after the first time.
//   - The first of many messages failed 3 minutes ago, and 5% of the messages since then wait
//     for a retry. Together they have at least 3 failed attempts.
//   - For 3 minutes, each minute with messages had more than four failed attempts per handled
//     message. At least 10 attempts have failed, in 3 different minutes. This case ends as soon as no failed
//     message is stored, and one that had been failing for a minute has succeeded after the latest failure.
//   - A serial consumer has stood still for 3 minutes, behind messages that each took 30 seconds or more.
//   - No process knows a message's type. It was stored 3 minutes ago, and is still postponed
//     although there is no outage.
//   - The handler has panicked on 3 stored messages, and none has succeeded since. This case waits only
//     for the next report of each process, which comes every 10 seconds. It needs the activity.
//
// Before that, the views say "all messages are failing" after a minute with 10 failed attempts and no success.
// That needs no person yet.
//
// A message that has failed once and waits is not failing. A first attempt that returns
// handler.RetryAfter does not count either. So with one quick attempt and a long Retry.Delay, the first two
// cases apply only from a message's second attempt.
//
// A message that waits for a breaker is not failing, and blocks no key, unless its failures have spanned 3 minutes.
//
// After a short fault, some messages may wait minutes for their retry. So the first two cases do
// not apply if the failures lasted under 3 minutes, and a later minute had a success.
//
// # Messages without an effect
//
// The concerns no_effect and refused need this many messages without a success. A reason is "routine" if a
// healthy service may meet it all day.
//
//   - 3 that are superseded, or dropped by MismatchSkip.
//   - 3 changes of the key or the payload among the duplicates of one id.
//   - 3 requests that are refused for a wrong signature, their size, status 503 or a like reason.
//   - 10 of one type that a fallback, a middleware or a handler skips, also as tombstones. This is routine.
//   - 10 of one type that are answered with 200, but have no event, or are dropped for their type or test mode. This is routine.
//   - 10 requests that are refused for their method, their content type or a missing signature. This is routine.
//
// True duplicates raise neither concern. Nor does a type whose own route is handler.Skip, or an
// outcome of StoreTx or dedup.Claim.
//
// One success in any process ends both concerns, and each endpoint counts on its own. A success
// ends untyped only 2 minutes after its last message. All three also end after an hour without such a message.
//
// A success stays on record for 7 days by default. If the consumer has one, the messages must also keep
// arriving for 2 minutes. As an exception, a burst of 10 is enough if its reason is not routine, and has not
// occurred before.
//
// If a success is on record, a routine reason may only show a lull in the wanted messages. So it counts only
// in two cases. Either the reason is new: it first occurred less than a minute before this series of messages
// without a success began. Or the consumer had successes for an hour, without an idle minute, before they stopped.
//
// So a routine reason can go unreported. For example, scanners already send unsigned requests, and
// a proxy then starts to remove the signature. Only the log and the count of refusals show that.
package health
