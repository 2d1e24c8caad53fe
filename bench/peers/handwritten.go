package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

const (
	createHandled = `CREATE TABLE handled (id uuid PRIMARY KEY, created_at timestamptz NOT NULL DEFAULT now())`
	claimOne      = `INSERT INTO handled (id) VALUES ($1) ON CONFLICT DO NOTHING RETURNING id`
	claimMany     = `INSERT INTO handled (id) SELECT unnest($1::text[])::uuid ON CONFLICT DO NOTHING RETURNING id`
)

func handwritten(n int) side {
	return side{
		name:     fmt.Sprintf("handwritten.%d", n),
		settings: "pgx; no payload comparison, retries or dead letters",
		timed:    "claim the ids of a call, update for each, commit",
		poll:     n,
		brief:    true,
		start: startHandwritten(func(ctx context.Context, tx pgx.Tx, payments []payment) error {
			for _, p := range payments {
				if _, err := tx.Exec(ctx, updateAccount, p.Account); err != nil {
					return err
				}
			}
			return nil
		}),
	}
}

func handwrittenPipeline() side {
	s := handwritten(100)
	s.timed = "claim the ids of a call, send all updates in one round trip, commit"
	s.start = startHandwritten(func(ctx context.Context, tx pgx.Tx, payments []payment) error {
		var batch pgx.Batch
		for _, p := range payments {
			batch.Queue(updateAccount, p.Account)
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
	return s
}

func startHandwritten(update func(context.Context, pgx.Tx, []payment) error) startFunc {
	return func(ctx context.Context, db *database) (deliverFunc, error) {
		_, err := db.pool.Exec(ctx, createHandled)
		return func(ctx context.Context, payments []payment) error {
			return pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error {
				fresh, err := claim(ctx, tx, payments)
				if err != nil {
					return err
				}
				return update(ctx, tx, fresh)
			})
		}, err
	}
}

// claim records the ids and returns the payments that are not duplicates.
func claim(ctx context.Context, tx pgx.Tx, payments []payment) ([]payment, error) {
	ids := make([]string, len(payments))
	for i, p := range payments {
		ids[i] = p.ID
	}
	query, arg := claimMany, any(ids)
	if len(ids) == 1 {
		query, arg = claimOne, ids[0]
	}
	rows, _ := tx.Query(ctx, query, arg) // CollectRows returns the error
	claimed, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || len(claimed) == len(payments) {
		return payments, err
	}
	return slices.DeleteFunc(slices.Clone(payments), func(p payment) bool { return !slices.Contains(claimed, p.ID) }), nil
}
