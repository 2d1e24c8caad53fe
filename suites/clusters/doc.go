// Package clusters takes Semel through failures of real servers, under load. "make clusters"
// runs it. Each test is one situation, and prints one line.
//
// Four writers make 100 changes a second on 20 accounts. Each change has an outbox event.
// A relay publishes it, and a Strict consumer inserts a row into a table without a unique
// key. Semel connects as ordinary roles with the documented grants.
//
// The count compares the application's two tables, and uses none of Semel's:
//
//   - lost: a change without an effect
//   - doubled: a further effect of a change, or a further invoice at the provider
//   - reordered: an effect after that of a later change of its account
//   - ghosts: an effect of a change that no longer exists
//   - continued: the time until every account has a new effect after the failure
//   - resume: the time until every account has the effect of a change made after the failure
//
// A situation also fails if work does not resume, or if a message becomes a dead letter.
// It must prove that its failure has happened.
package clusters
