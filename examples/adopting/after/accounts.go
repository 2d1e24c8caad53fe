package after

import (
	"context"
	"database/sql"
	"errors"

	"github.com/semel-go/semel/handler/sqltx"
)

// The reasons for which [Accounts.Move] refuses a transfer.
var (
	ErrInsufficientFunds = errors.New("insufficient funds")
	ErrUnknownAccount    = errors.New("unknown account")
)

// Transfer is an order to move money.
type Transfer struct {
	ID, From, To string
	Cents        int64
}

// Accounts is the repository. It does not lock the rows that it reads, so only one transfer may run at a time.
type Accounts struct{ DB *sql.DB }

// Move changes both balances, or neither.
func (a Accounts) Move(ctx context.Context, t Transfer) error {
	return sqltx.Run(ctx, a.DB, nil, func(ctx context.Context, tx *sql.Tx) error {
		if err := add(ctx, tx, t.From, -t.Cents); err != nil {
			return err
		}
		return add(ctx, tx, t.To, t.Cents)
	})
}

// Refuse records that a transfer was refused.
func (a Accounts) Refuse(ctx context.Context, t Transfer) error {
	_, err := sqltx.From(ctx, a.DB).ExecContext(ctx, `INSERT INTO refusals VALUES ($1)`, t.ID)
	return err
}

func add(ctx context.Context, tx *sql.Tx, account string, cents int64) error {
	var balance int64
	err := tx.QueryRowContext(ctx, `SELECT balance FROM accounts WHERE name = $1`, account).Scan(&balance)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return ErrUnknownAccount
	case err != nil:
		return err
	case balance+cents < 0:
		return ErrInsufficientFunds
	}
	_, err = tx.ExecContext(ctx, `UPDATE accounts SET balance = $2 WHERE name = $1`, account, balance+cents)
	return err
}
