package stored

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/schema"
)

// MayChangeCalls reports whether the role of tx may change the ledger of calls to providers.
// A service that makes no calls needs no such privilege.
func MayChangeCalls(ctx context.Context, tx pgx.Tx, schemaName string) (may bool, err error) {
	const sql = `SELECT has_table_privilege($1::text, 'SELECT') AND has_table_privilege($1::text, 'UPDATE')`
	table := pgx.Identifier{cmp.Or(schemaName, schema.Default), "calls"}.Sanitize()
	if err := tx.QueryRow(ctx, sql, pgx.QueryExecModeExec, table).Scan(&may); err != nil {
		return false, fmt.Errorf("read the privileges on calls: %w", err)
	}
	return may, nil
}
