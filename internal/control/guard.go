package control

import "github.com/jackc/pgx/v5"

// LetterGuard is a transaction that may replay or discard a dead letter only if the letter is still as the
// operator saw it. The code that begins the transaction cannot lock and compare the letter first: to avoid
// deadlocks, transactions lock letters after their other rows. So the inbox calls QueueGuard at that
// point.
type LetterGuard interface {
	// QueueGuard queues a statement that locks the letter. The statement returns no row if the letter has changed.
	QueueGuard(b *pgx.Batch) *pgx.QueuedQuery
}
