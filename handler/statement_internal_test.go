package handler

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTransactionCommand(t *testing.T) {
	t.Parallel()

	for sql, want := range map[string]string{
		"commit":                          "COMMIT",
		"\n\tRollback To s":               "ROLLBACK",
		";end;":                           "END",
		"-- name: Undo\rABORT":            "ABORT",
		"/* a /* nested */ one */ABORT":   "ABORT",
		"PREPARE TRANSACTION 'a'":         "PREPARE",
		"-- commit\nSELECT 1":             "",
		"/* /* */ commit */ SELECT 1":     "",
		"UPDATE orders SET op = 'commit'": "",
		"commit_order":                    "",
		"/* commit":                       "",
		"":                                "",
	} {
		require.Equal(t, want, transactionCommand(sql), sql)
	}
}

func TestIsOneStatement(t *testing.T) {
	t.Parallel()

	for sql, want := range map[string]bool{
		"SELECT 1":             true,
		"(SELECT 1);\n":        true,
		"-- a; b\nSELECT 1":    true,
		"SELECT 1; SELECT 2":   false,
		"SELECT ';'; ROLLBACK": false,
		"-- only a comment":    false,
	} {
		require.Equal(t, want, isOneStatement(sql), sql)
	}
}
