package idimport

import (
	"context"
	"encoding/gob"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
)

const (
	// With row_security off, a policy causes an error instead of hiding ids.
	beginCopy   = `BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL row_security = off`
	maxExamples = 5
)

// copyIDs reads the user's table, and writes its distinct usable ids to out in batches. It returns their
// number.
func (im *importer) copyIDs(ctx context.Context, out *gob.Encoder) (total int64, err error) {
	query, err := im.sourceQuery(ctx)
	if err != nil {
		return 0, err
	}
	var (
		batch  []string
		id     pgtype.Text
		copies int64 // the rows of the table that have this id
	)
	add := func() error {
		padded := isPadded(id.String) // the prefix would hide the start of the id

		// A blank id gets no prefix. With a prefix, it would pass the check in count as a usable id.
		if strings.TrimSpace(id.String) != "" {
			id.String = im.Prefix + id.String
		}
		if !im.report.count(id, copies) {
			return nil
		}
		if padded {
			im.report.countPadded(id.String)
		}
		total++
		batch = append(batch, id.String)
		if len(batch) < im.Batch {
			return nil
		}
		if im.Reading != nil {
			im.Reading(im.report.Rows)
		}
		err := out.Encode(batch)
		batch = batch[:0]
		return err
	}
	err = pgx.BeginTxFunc(ctx, im.conn, pgx.TxOptions{BeginQuery: beginCopy}, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, query)
		_, err := pgx.ForEachRow(rows, []any{&id, &copies}, add)
		return err
	})
	if err != nil {
		return 0, err
	}
	return total, out.Encode(batch)
}

// count adds an id and the number of its rows to the report, and reports whether the id is usable.
func (r *Report) count(id pgtype.Text, rows int64) bool {
	r.Rows += rows
	if !id.Valid {
		r.Null += rows
		return false
	}
	if err := dedup.CheckID(id.String); err != nil {
		r.Unusable += rows
		if len(r.Examples) < maxExamples {
			r.Examples = append(r.Examples, err.Error())
		}
		return false
	}
	r.Repeated += rows - 1
	if r.LowestID == "" || id.String < r.LowestID {
		r.LowestID = id.String
	}
	return true
}

func (r *Report) countPadded(id string) {
	r.Padded++
	if r.LowestPadded == "" || id < r.LowestPadded {
		r.LowestPadded = id
	}
}

func isPadded(id string) bool {
	const byteOrderMark = "\ufeff"
	return strings.TrimSpace(id) != id || strings.Trim(id, byteOrderMark) != id
}

// sourceQuery checks the type of the column, and returns a query that lists each id with its number of rows.
func (im *importer) sourceQuery(ctx context.Context) (string, error) {
	var tableName, columnName []string
	if err := im.conn.QueryRow(ctx, `SELECT parse_ident($1), parse_ident($2)`, im.Table, im.Column).Scan(&tableName, &columnName); err != nil {
		return "", err
	}
	table, column := pgx.Identifier(tableName).Sanitize(), pgx.Identifier(columnName).Sanitize()

	// coalesce with NULL turns a domain into its base type.
	typeOf := fmt.Sprintf(`SELECT typname::text FROM pg_type WHERE oid = pg_typeof(coalesce((SELECT t.%s FROM %s AS t LIMIT 0), NULL))`, column, table)
	if err := im.conn.QueryRow(ctx, typeOf).Scan(&im.report.ColumnType); err != nil {
		return "", err
	}
	switch im.report.ColumnType {
	case "uuid", "text", "varchar", "bpchar", "citext", "int2", "int4", "int8":
	default:
		return "", fmt.Errorf("type %s is not uuid, text or an integer: import from a view that converts it to the id in the message", im.report.ColumnType)
	}

	id := column + `::text COLLATE "C"` // the engine compares bytes
	if im.Case == "upper" || im.Case == "lower" {
		id = im.Case + "(" + id + ")"
	}
	return fmt.Sprintf(`SELECT %s, count(*) FROM %s GROUP BY 1`, id, table), nil
}
