package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/semel-go/semel/schema"
)

const (
	schemaCheck = "schema"
	rightsCheck = "rights"
)

// Schema checks that the schema is compatible with this program. If usable is
// false, the caller must skip the checks that read the tables.
func Schema(ctx context.Context, db DB, schemaName string) (finding Finding, usable bool) {
	err := schema.Check(ctx, db, schemaName)
	if err == nil {
		return Finding{Check: schemaCheck, Level: OK, Found: fmt.Sprintf("the schema is at version %d or newer", schema.Version)}, true
	}
	incompatible := errors.Is(err, schema.ErrOutdated) || errors.Is(err, schema.ErrTooNew) || errors.Is(err, schema.ErrForbidden)
	if !incompatible {
		return QueryFailed(schemaCheck, "", err), false
	}
	return Finding{
		Check: schemaCheck, Level: Problem, Found: err.Error(),
		Why: "programs of this version do not start", Do: "see semel migrate status and semel migrate grants",
	}, false
}

// Rights reports which privilege sets the connected role has. Only a connection
// with the application's role can verify the application's privileges.
func Rights(ctx context.Context, db DB, schemaName string) Finding {
	f := Finding{Check: rightsCheck, Level: OK}
	var granted []string
	lacks := map[schema.Role]error{}
	for _, part := range []schema.Role{schema.Application, schema.Relay, schema.Operator} {
		err := schema.CheckAccess(ctx, db, schemaName, part)
		if err == nil {
			granted = append(granted, string(part))
			continue
		}
		if !errors.Is(err, schema.ErrForbidden) {
			return QueryFailed(rightsCheck, "", err)
		}
		lacks[part] = err
	}
	f.Found = "this role has the privileges of " + strings.Join(granted, ", ")
	switch {
	case slices.Contains(granted, string(schema.Application)):
	case len(granted) > 0:
		f.Level = NotChecked
		f.Found += " but not of application"
		f.Why = "the application's privileges cannot be checked with this role"
		f.Do = "run semel doctor with the application's connection string too"
	default:
		f.Level = Problem
		f.Found = lacks[schema.Application].Error()
		f.Why = "a program with this role does not start"
		f.Do = "apply the output of semel migrate grants"
	}
	return f
}
