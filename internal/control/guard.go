package control

import "github.com/jackc/pgx/v5"

// LetterGuard is a transaction whose decision applies only to one version of a dead letter.
// Its owner cannot lock and compare the letter first, because letters are last in the lock order.
type LetterGuard interface {
	// QueueGuard queues a statement that locks the letter. It returns no row for another version.
	QueueGuard(b *pgx.Batch) *pgx.QueuedQuery
}
