// Package dlqjobs replays, discards or assigns many dead letters at once, removes the stored
// messages of one cause, and replays a letter with a corrected payload. It needs no handler.
//
//	sel, err := store.Select(ctx, pool, dlq.Filter{Group: group.ID})
//	job, err := store.Start(ctx, pool, sel, dlqjobs.Config{Action: dlqjobs.Replay, By: "ann", Try: 5})
//	job, err = store.Drive(ctx, pool, job.ID, nil)
//
// # Jobs
//
// A job is one decision on a fixed list of letters. The list and the progress are
// stored, so any process can show, drive, stop or resume the job.
//
// A job leaves a letter that has failed with another cause since the job began. It also leaves a stored
// message that its preview did not cover, or whose error has changed.
//
// A job changes each of its letters at most once, even after a crash. The change
// and the progress commit together. A letter that dies again stays open.
// The job keeps the result of each replay, even if the letter is later changed or purged.
//
// A job advances only while a process calls [Store.Drive]. It only queues the
// replays: a running consumer must handle them. Stopping a job does not withdraw
// the queued replays.
//
// # Draining
//
// Under a strict ordering only the first message of a key can fail, so the messages behind it may have the same
// cause without showing it. With [Config.Drain], a discard or a removal also covers those messages. It waits
// while the consumer handles them, and drops each one that fails with its cause. If it cannot finish, it stops
// with [Blocked], [NoConsumer] or [Stalled], and [Store.Backlog] says what is left.
//
// # Retention
//
// [Store.Start] deletes jobs that ended more than 30 days ago. The decisions on
// their letters stay, see package audit.
package dlqjobs
