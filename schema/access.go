package schema

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

//go:embed queries/access.sql
var accessSQL string

// CheckAccess verifies that the database role of db has the privileges that
// role needs. The error wraps [ErrForbidden] and names the GRANT for each
// missing privilege. It also names each table whose row security has no policy
// for the role. Call [Check] first to verify that the tables exist.
// For an unknown role, the error wraps [ErrRole].
func CheckAccess(ctx context.Context, db DB, schemaName string, role Role) (err error) {
	if err := CheckName(schemaName); err != nil {
		return err
	}
	if err := role.check(); err != nil {
		return err
	}

	// The query takes two parallel arrays, with one element for each privilege that the role requires.
	var relations, privileges []string
	for _, r := range grantsOf[role] {
		if r.unchecked {
			continue
		}
		for privilege := range strings.SplitSeq(r.privileges, ", ") {
			relations, privileges = append(relations, r.object), append(privileges, privilege)
		}
	}
	tx, err := db.Begin(ctx)
	if err != nil {
		return fmt.Errorf("check privileges on schema %s: %w", quote(schemaName), err)
	}
	defer rollback(ctx, tx, &err)

	rows, err := tx.Query(ctx, accessSQL, pgx.QueryExecModeExec, orDefault(schemaName), relations, privileges)
	var grants []string // grants has a line for each finding, usually the GRANT that is missing.
	if err == nil {
		grants, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err != nil {
		return fmt.Errorf("check privileges on schema %s: %w", quote(schemaName), err)
	}
	if len(grants) > 0 {
		return fmt.Errorf("check the rights on schema %s: %w: %s", quote(schemaName), ErrForbidden, strings.Join(grants, "; "))
	}
	return nil
}
