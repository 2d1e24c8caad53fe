package dedup

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// ErrNoRecord is returned when a claim did not insert a row, but no deduplication entry for the
// message is visible either. The message is not a duplicate, so do not acknowledge it.
var ErrNoRecord = errors.New("the claim wrote no row and no record of the message is visible: check processed_messages for a trigger, rule or policy that drops or hides rows")

// Claim records in tx that consumer is handling the message id, in the default schema. If it
// returns true, do the work in tx. If it returns false, the message is a duplicate. In both cases,
// commit tx before you acknowledge the message. [Store.Claim] describes the errors and the limits.
//
// Use Claim if you manage your own transaction, and do not need retries, dead letters or automatic
// purging. A consumer from package inbox provides those, and claims each message itself.
func Claim(ctx context.Context, tx pgx.Tx, consumer, id string) (claimed bool, err error) {
	return Store{}.Claim(ctx, tx, consumer, id)
}

// ClaimSQL is like [Claim], but takes a database/sql transaction. See [Store.ClaimSQL].
func ClaimSQL(ctx context.Context, tx *sql.Tx, consumer, id string) (claimed bool, err error) {
	return Store{}.ClaimSQL(ctx, tx, consumer, id)
}

// Claim records in tx that consumer handles message id. If it returns true, tx owns the message: do
// the work in tx and commit. If it returns false, the effect is already committed: skip the work,
// but still commit tx.
//
// Acknowledge the message only after that commit. A synchronous standby may still lack the
// deduplication entry that identified a duplicate, so Claim makes the COMMIT of tx wait for it. A
// rollback does not wait, nor does a COMMIT with synchronous_commit set to local or off. If that
// wait is cancelled, PostgreSQL reports success with only a warning, and a failover can still lose
// the message. Package inbox detects that; Claim cannot.
//
// If another transaction is handling a duplicate, Claim waits for it, up to the lock_timeout of tx.
// Claim changes no setting of tx, compares no payload and needs no registered consumer. It rejects
// an invalid id or consumer name with [ErrBadID] or [ErrBadConsumer] before sending anything. It
// reports a duplicate only after it has seen the deduplication entry, and returns [ErrNoRecord] if
// none is visible.
//
// An alias ([Seen.AliasOf]) does not show that this message was processed, so Claim replaces it.
func (s Store) Claim(ctx context.Context, tx pgx.Tx, consumer, id string) (claimed bool, err error) {
	write := func(query string, stored ID) (bool, error) {
		tag, err := tx.Exec(ctx, query, ConsumerID(consumer), stored, msgrow.IDText(id, stored))
		return tag.RowsAffected() == 1, err
	}
	read := func(query string, stored ID) pgx.Row {
		return tx.QueryRow(ctx, query, ConsumerID(consumer), stored)
	}
	exec := func(query string) error {
		_, err := tx.Exec(ctx, query)
		return err
	}
	return s.claim(ctx, consumer, id, driver{write, read, exec})
}

// ClaimSQL is like [Store.Claim], but takes a database/sql transaction, with any PostgreSQL driver.
// As with Claim, you must commit even after a duplicate, and the guarantee does not cover a
// cancelled wait for a synchronous standby.
func (s Store) ClaimSQL(ctx context.Context, tx *sql.Tx, consumer, id string) (claimed bool, err error) {
	write := func(query string, stored ID) (bool, error) {
		text := msgrow.IDText(id, stored)
		res, err := tx.ExecContext(ctx, query, ConsumerID(consumer), stored.String(), sql.NullString{String: text.String, Valid: text.Valid})
		if err != nil {
			return false, err
		}
		rows, err := res.RowsAffected()
		if err != nil {
			return false, fmt.Errorf("read the row count: %w", err)
		}
		return rows == 1, nil
	}
	read := func(query string, stored ID) pgx.Row {
		return tx.QueryRowContext(ctx, query, ConsumerID(consumer), stored.String())
	}
	exec := func(query string) error {
		_, err := tx.ExecContext(ctx, query)
		return err
	}
	return s.claim(ctx, consumer, id, driver{write, read, exec})
}

// driver sends the statements of one claim in the caller's transaction.
type driver struct {
	write func(query string, stored ID) (won bool, err error)
	read  func(query string, stored ID) pgx.Row
	exec  func(query string) error
}

// claim is the part of a claim that is the same for every driver.
func (s Store) claim(ctx context.Context, consumer, id string, tx driver) (bool, error) {
	if err := checkClaim(consumer, id); err != nil {
		return false, err
	}
	if err := s.checkSchema(ctx); err != nil {
		return false, fmt.Errorf("claim message %q for consumer %q: %w", id, consumer, err)
	}
	stored := MessageID(id)
	claimed, err := s.tryClaim(stored, tx)
	if errors.Is(err, ErrNoRecord) { // a purge may have deleted the record between the insert and the read
		claimed, err = s.tryClaim(stored, tx)
	}
	if err != nil {
		return false, fmt.Errorf("claim message %q for consumer %q: %w", id, consumer, err)
	}
	return claimed, nil
}

// tryClaim writes the record of a message, or reads the one that is in its way. The loop has a second round
// only if that record is an alias, which claim_alias then overwrites. If the alias remains even then, the
// message has neither a claim nor a record of its own, and the result is ErrNoRecord.
func (s Store) tryClaim(stored ID, tx driver) (bool, error) {
	q := s.queries()
	for _, query := range [...]string{q.sql("claim"), q.sql("claim_alias")} {
		switch won, err := tx.write(query, stored); {
		case err != nil:
			return false, err
		case won:
			return true, nil
		}
		var isAlias, hasStandby bool
		switch err := tx.read(q.sql("is_alias"), stored).Scan(&isAlias, &hasStandby); {
		case errors.Is(err, sql.ErrNoRows): // pgx.ErrNoRows wraps it
			return false, ErrNoRecord
		case err != nil:
			return false, err
		case isAlias:
			continue
		case hasStandby:
			return false, tx.exec(durable.ForceWait)
		}
		return false, nil
	}
	return false, ErrNoRecord
}

func checkClaim(consumer, id string) error {
	if err := CheckConsumer(consumer); err != nil {
		return fmt.Errorf("claim message for consumer %.64q: %w", consumer, err)
	}
	if err := CheckID(id); err != nil {
		return fmt.Errorf("claim message for consumer %q: %w", consumer, err)
	}
	return nil
}
