package schema

import (
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing/fstest"
)

// Tool identifies a migration tool for which this package can write migration files. Use it if your
// team applies every schema change with its own migration tool.
//
// The files behave as [Up] and [Down] do. Each migration has its own transaction,
// takes the same lock, and records its version for [Check]. It does nothing if its
// work is done already, so you can mix a tool with [Up], and rerun a file that failed.
// A file waits for locks as the script of [Print] does.
type Tool string

// The supported tools.
const (
	// Goose is github.com/pressly/goose. One file holds both directions.
	Goose Tool = "goose"

	// GolangMigrate is github.com/golang-migrate/migrate, with its postgres or pgx
	// driver. Its option x-multi-statement must be off, because it splits function bodies.
	// Do not put Semel's schema first in its search_path, because both have a table schema_migrations.
	//
	// After a failure, the tool refuses to continue. Reset it to the number of your previous file, as
	// with "migrate force 41". If there is none, use "force -- -1".
	GolangMigrate Tool = "golang-migrate"
)

// Print writes one file that migrates a schema between two versions. Save it
// among your own migrations, under your next number. For a newer version of Semel,
// print another file that begins at the version where this one ends.
//
// If from is above to, Print writes the down file of [GolangMigrate], and
// returns an error for [Goose]. An invalid schema name wraps [ErrName].
func (t Tool) Print(w io.Writer, schemaName string, from, to int) error {
	migrations, err := between(schemaName, from, to)
	if err != nil {
		return err
	}
	var file string
	switch {
	case t == Goose && from > to:
		return fmt.Errorf("print migrations for goose from version %d to %d: one file holds both directions, so begin at the lower version", from, to)
	case t == Goose:
		file = gooseFile(migrations, schemaName)
	case t == GolangMigrate && from > to:
		file = golangMigrateFile(downSteps(migrations, schemaName))
	case t == GolangMigrate:
		file = golangMigrateFile(upSteps(migrations, schemaName))
	default:
		return t.unknown()
	}
	_, err = fmt.Fprintf(w, "-- Migrates Semel's tables from version %d to %d. Written by \"semel migrate print -format %s\".\n\n%s", from, to, t, file)
	return err
}

// Files returns all migrations of a schema, for goose's NewProvider or the iofs
// source of golang-migrate. The files are in the root folder, and are safe for
// concurrent use. An invalid schema name wraps [ErrName].
//
// The files have Semel's numbers, from 1 to [Version], so give the tool a separate
// version table for them. To share the table of your own migrations, use [Tool.Print].
//
// For golang-migrate, set the driver's MigrationsTable. For goose:
//
//	files, err := schema.Goose.Files(schema.Default)
//	...
//	provider, err := goose.NewProvider(goose.DialectPostgres, db, files,
//		goose.WithTableName("semel_versions"), goose.WithDisableGlobalRegistry(true))
func (t Tool) Files(schemaName string) (fs.FS, error) {
	migrations, err := between(schemaName, 0, Version)
	if err != nil {
		return nil, err
	}
	folder := fstest.MapFS{}
	for _, m := range migrations {
		name, one := fmt.Sprintf("%04d_%s", m.Version, m.Name), []Migration{m}
		switch t {
		case Goose:
			folder[name+".sql"] = readOnly(gooseFile(one, schemaName))
		case GolangMigrate:
			folder[name+".up.sql"] = readOnly(golangMigrateFile(upSteps(one, schemaName)))
			folder[name+".down.sql"] = readOnly(golangMigrateFile(downSteps(one, schemaName)))
		default:
			return nil, t.unknown()
		}
	}
	return folder, nil
}

func (t Tool) unknown() error {
	return fmt.Errorf("write migrations for the tool %.64q: must be %s or %s", t, Goose, GolangMigrate)
}

func readOnly(content string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte(content), Mode: 0o444}
}

// gooseFile returns a file for goose, with both directions. The file turns goose's own transaction off,
// because that would hold the locks of one migration during the next. Goose sends each [step] as one query,
// which is one transaction.
func gooseFile(migrations []Migration, schemaName string) string {
	var b strings.Builder
	section := func(direction string, steps []string) {
		fmt.Fprintf(&b, "\n-- +goose %s\n", direction)
		for _, step := range steps {
			fmt.Fprintf(&b, "\n-- +goose StatementBegin\n%s-- +goose StatementEnd\n", step)
		}
	}
	b.WriteString("-- +goose NO TRANSACTION\n")
	section("Up", upSteps(migrations, schemaName))
	section("Down", downSteps(migrations, schemaName))
	return b.String()
}

// golangMigrateFile joins steps into a file for golang-migrate. The tool sends the file as one query, in
// which each COMMIT starts another transaction. The file has no BEGIN, because an error would then leave
// the tool's connection in a failed transaction.
func golangMigrateFile(steps []string) string {
	return strings.Join(steps, "\nCOMMIT;\n\n")
}

// upSteps returns a [step] that applies each migration. A step does nothing if its migration is applied
// already, and fails if an earlier one is missing.
func upSteps(migrations []Migration, schemaName string) []string {
	const body = `    IF applied >= %[1]d THEN
        RETURN;
    ELSIF applied < %[1]d - 1 THEN
        RAISE 'apply Semel''s migration %% first', applied + 1;
    END IF;
%[2]s    EXECUTE %[3]s;
    INSERT INTO %[4]s.schema_migrations (version, name, oldest_binary)
    VALUES (%[1]d, '%[5]s', %[6]d);
`
	var steps []string
	for _, m := range migrations {
		prepare := ""
		if m.Version == 1 {
			prepare = createMissingSchema(schemaName)
		}
		sql := dollarQuote("migration", Qualify(m.up, schemaName))
		title := fmt.Sprintf("Migration %d: %s", m.Version, m.Name)
		steps = append(steps, step(title, schemaName, fmt.Sprintf(body, m.Version, prepare, sql, quote(schemaName), m.Name, m.OldestBinary)))
	}
	return steps
}

// downSteps returns a [step] that reverts each migration, newest first. A step does nothing if its
// migration is not applied, and fails if a later one still is.
func downSteps(migrations []Migration, schemaName string) []string {
	const body = `    IF applied < %[1]d THEN
        RETURN;
    ELSIF applied > %[1]d THEN
        RAISE 'revert Semel''s migration %% first', applied;
    END IF;
    DELETE FROM %[2]s.schema_migrations WHERE version = %[1]d;
    EXECUTE %[3]s;
`
	var steps []string
	for _, m := range slices.Backward(migrations) {
		sql := dollarQuote("migration", Qualify(m.down, schemaName))
		title := fmt.Sprintf("Reverts migration %d: %s", m.Version, m.Name)
		steps = append(steps, step(title, schemaName, fmt.Sprintf(body, m.Version, quote(schemaName), sql)))
	}
	return steps
}

// step returns the statements of one transaction. They take the lock as [Up] does, and
// run body with the schema's version in the variable "applied".
//
// The table of golang-migrate is also named schema_migrations. Its version must not be
// taken for Semel's, so the query names a column that only Semel's table has.
func step(title, schemaName, body string) string {
	const block = `DECLARE
    applied int;
BEGIN
    BEGIN
        SELECT coalesce(max(version), 0) INTO applied FROM %s.schema_migrations WHERE oldest_binary > 0;
    EXCEPTION
        WHEN undefined_table THEN
            applied := 0;
        WHEN undefined_column THEN
            RAISE 'another tool has a table schema_migrations in Semel''s schema: give Semel its own schema, or rename that table';
    END;
%sEND
`
	code := dollarQuote("step", fmt.Sprintf(block, quote(schemaName), body))
	return fmt.Sprintf("-- %s\n%s;\n%s\nDO %s;\n", title, readCommitted, lockStatement(schemaName), code)
}

// createMissingSchema returns the SQL that creates the schema if it is missing. CREATE SCHEMA IF NOT EXISTS
// would require the CREATE privilege on the database even if the schema exists.
//
// The SQL refuses a schema that would come first in the search_path through "$user". It would hide the role's
// own tables from a migration tool, which then creates them again, empty. The remedy names the session's
// role, because SET ROLE does not load the settings of its target.
func createMissingSchema(schemaName string) string {
	const statement = `    IF NOT EXISTS (SELECT FROM pg_catalog.pg_namespace WHERE nspname = E'%[1]s') THEN
        IF current_user = E'%[1]s' AND lower(btrim(split_part(current_setting('search_path'), ',', 1), ' "')) = '$user' THEN
            RAISE 'role %% has the name of Semel''s schema, so PostgreSQL would create your own tables in that schema: '
                'before you connect again, run: ALTER ROLE %% SET search_path = public',
                quote_ident(current_user), quote_ident(session_user);
        END IF;
        CREATE SCHEMA %[2]s;
    END IF;
`
	escaped := strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(orDefault(schemaName))
	return fmt.Sprintf(statement, escaped, quote(schemaName))
}

// createSchema returns [createMissingSchema] as a statement of its own.
func createSchema(schemaName string) string {
	return fmt.Sprintf("DO %s;\n", dollarQuote("schema", "BEGIN\n"+createMissingSchema(schemaName)+"END\n"))
}

// dollarQuote returns lines as a dollar-quoted literal, such as $tag$...$tag$. The lines contain the schema's
// name, which could contain that delimiter. In that case the tag is extended until it is unique.
func dollarQuote(tag, lines string) string {
	for strings.Contains(lines, "$"+tag+"$") {
		tag += "_"
	}
	return fmt.Sprintf("$%[1]s$\n%[2]s$%[1]s$", tag, lines)
}
