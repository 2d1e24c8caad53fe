package doctor

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

// maxForeignTables is how many tables a finding names.
const maxForeignTables = 5

// SharedSchema warns if the application's tables are in Semel's schema, or will be created there.
func SharedSchema(ctx context.Context, db DB, schemaName string) []Finding {
	var findings []Finding
	sql := sqlfiles.Load(queryFiles, schemaName)
	name := pgx.Identifier{schemaName}.Sanitize()
	// If a role has the name of the schema, paths has that role's search_path.
	paths, err := texts(ctx, db, sql("schema_role"), schemaName)
	if err != nil {
		return []Finding{QueryFailed(schemaCheck, "", err)}
	}
	if slices.ContainsFunc(paths, beginsWithOwnSchema.MatchString) {
		findings = append(findings, Finding{
			Check: schemaCheck, Level: Warning,
			Found: fmt.Sprintf(`role %s has the name of Semel's schema, and its search_path begins with "$user"`, name),
			Why:   "PostgreSQL looks for that role's tables in Semel's schema first, and creates them there",
			Do:    fmt.Sprintf("ALTER ROLE %s SET search_path = public", name),
		})
	}
	foreign, err := foreignTables(ctx, db, schemaName, sql("schema_tables"))
	if err != nil {
		return append(findings, QueryFailed(schemaCheck, "", err))
	}
	if len(foreign) == 0 {
		return findings
	}
	named := strings.Join(foreign[:min(len(foreign), maxForeignTables)], ", ")
	if len(foreign) > maxForeignTables {
		named += ", ..."
	}
	return append(findings, Finding{
		Check: schemaCheck, Level: Warning,
		Found: fmt.Sprintf("schema %s holds %s that Semel has not created: %s", name, display.Count(len(foreign), "table"), named),
		Why:   "a later migration fails if it needs such a name, and dropping the schema drops these tables too",
		Do:    fmt.Sprintf("move each one: ALTER TABLE %s.%s SET SCHEMA %s", name, pgx.Identifier{foreign[0]}.Sanitize(), otherSchema(schemaName)),
	})
}

// otherSchema returns the schema that the finding suggests for the application's tables.
func otherSchema(schemaName string) string {
	if schemaName == "public" {
		return "app"
	}
	return "public"
}

var (
	beginsWithOwnSchema = regexp.MustCompile(`^\s*"?\$user\b`)
	createdTable        = regexp.MustCompile(`(?m)^CREATE TABLE "semel"\.(\w+)`)
)

// foreignTables returns the tables that no migration creates. It returns none for a
// schema that is newer than this program, because the tables of later migrations are unknown.
func foreignTables(ctx context.Context, db DB, schemaName, query string) ([]string, error) {
	migrations, err := schema.Status(ctx, db, schemaName)
	if err != nil || migrations[len(migrations)-1].Version > schema.Version {
		return nil, err
	}
	var script strings.Builder
	if err := schema.Print(&script, schema.Default, 0, schema.Version); err != nil {
		return nil, err
	}
	own := map[string]bool{}
	for _, match := range createdTable.FindAllStringSubmatch(script.String(), -1) {
		own[match[1]] = true
	}
	tables, err := texts(ctx, db, query, schemaName)
	isOwn := func(table string) bool {
		// The anchor is a table of Semel's setup for Citus. The name of its shard has a number appended.
		return own[table] || strings.HasPrefix(table, layout.Anchor)
	}
	return slices.DeleteFunc(tables, isOwn), err
}
