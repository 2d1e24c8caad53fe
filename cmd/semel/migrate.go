package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/schema"
)

func migrateCommands() []command {
	return []command{
		{name: "up", synopsis: " [flags]", summary: "Apply pending migrations.", declare: migrateUp},
		{name: "down", synopsis: " -to VERSION -yes [flags]", summary: "Revert migrations and drop the objects that they created.", declare: migrateDown},
		{name: "status", synopsis: " [flags]", summary: "Show which migrations have been applied.", declare: migrateStatus},
		{name: "print", synopsis: " [flags]", summary: "Print the migration SQL for a DBA, goose or golang-migrate (no connection required).", declare: migratePrint},
		{name: "grants", synopsis: " [flags]", summary: "Print the SQL that grants database roles the minimum privileges they need.", declare: migrateGrants},
		{name: "citus", synopsis: " [flags]", summary: "Print the one-time setup SQL for a Citus cluster (no connection required).", declare: migrateCitus},
	}
}

func migrateUp(c *invocation) runFunc {
	c.needsDatabase()
	to := c.flags.Int("to", schema.Version, "target `version`")
	return func(ctx context.Context) error {
		if *to < 1 || *to > schema.Version {
			return c.usage("-to %d: must be from 1 to %d", *to, schema.Version)
		}
		return c.withDatabase(ctx, func(conn *pgx.Conn) error {
			done, err := schema.Up(ctx, conn, c.schema, *to)
			for _, m := range done {
				fmt.Fprintf(c.stdout, "applied %d %s\n", m.Version, m.Name)
			}
			if err == nil && len(done) == 0 {
				fmt.Fprintf(c.stdout, "schema %q is up to date\n", c.schema)
			}
			warnOfSharedSchema(ctx, c, conn) // also after an error, which a foreign table may have caused
			return err
		})
	}
}

// warnOfSharedSchema warns if the application's tables are in Semel's schema, or will be created there. It
// stays silent if that check cannot run, because a warning must not fail a migration.
func warnOfSharedSchema(ctx context.Context, c *invocation, conn *pgx.Conn) {
	for _, f := range doctor.SharedSchema(ctx, conn, c.schema) {
		if f.Level == doctor.Warning {
			fmt.Fprintf(c.stderr, "warning: %s\n  why: %s\n  do:  %s\n", display.Escape(f.Found), f.Why, display.Escape(f.Do))
		}
	}
}

func migrateDown(c *invocation) runFunc {
	c.needsDatabase()
	to := versionFlag(c, "to", "target `version`; 0 drops everything")
	yes := c.flags.Bool("yes", false, "apply the change; without -yes, the command only lists the objects that would be dropped")
	return func(ctx context.Context) error {
		if *to < 0 || *to >= schema.Version {
			return c.usage("give the target version with -to: 0 (drop everything) to %d", schema.Version-1)
		}
		return c.withDatabase(ctx, func(conn *pgx.Conn) error {
			migrations, err := schema.Status(ctx, conn, c.schema)
			if err != nil {
				return err
			}
			at := 0 // the schema's current version
			for _, m := range migrations {
				if m.Applied {
					at = m.Version
				}
			}
			if at <= *to {
				fmt.Fprintf(c.stdout, "schema %q is at version %d already\n", c.schema, at)
				return nil
			}
			if at <= schema.Version { // for a schema that is newer than this program, Down explains its refusal
				if err := printDrops(c, at, *to); err != nil {
					return err
				}
				if !*yes {
					return errNotConfirmed
				}
			}
			done, err := schema.Down(ctx, conn, c.schema, *to)
			for _, m := range done {
				fmt.Fprintf(c.stdout, "reverted %d %s\n", m.Version, m.Name)
			}
			return err
		})
	}
}

// printDrops lists the objects that the down migrations drop. It finds them in the text of their SQL.
func printDrops(c *invocation, from, to int) error {
	var sql strings.Builder
	if err := schema.Print(&sql, c.schema, from, to); err != nil {
		return err
	}
	fmt.Fprintf(c.stdout, "reverting from version %d to %d drops, with all rows:\n", from, to)
	// table is the subject of the current ALTER TABLE statement.
	table := ""
	for line := range strings.Lines(sql.String()) {
		line = strings.TrimRight(line, ",;\n")
		if name, ok := strings.CutPrefix(line, "ALTER TABLE "); ok {
			table = name
		} else if column, ok := strings.CutPrefix(line, "    DROP COLUMN "); ok {
			fmt.Fprintf(c.stdout, "  column %s.%s\n", table, column)
		} else if what, ok := strings.CutPrefix(line, "DROP "); ok {
			kind, name, _ := strings.Cut(what, " ")
			if kind == "TABLE" && strings.HasSuffix(name, ".timers") {
				name += " (but its rows first move to inbox_messages)"
			}
			fmt.Fprintf(c.stdout, "  %s %s\n", strings.ToLower(kind), name)
		}
	}
	return nil
}

func migrateStatus(c *invocation) runFunc {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		return c.withDatabase(ctx, func(conn *pgx.Conn) error {
			migrations, err := schema.Status(ctx, conn, c.schema)
			if err != nil {
				return err
			}
			if *asJSON {
				return output.JSON(c.stdout, migrationObjects(migrations))
			}
			t := output.NewTable(c.stdout, "VERSION", "NAME", "OLDEST BINARY", "APPLIED")
			for _, m := range migrations {
				applied := "not yet"
				switch {
				case !m.AppliedAt.IsZero():
					applied = output.Time(m.AppliedAt)
				case m.Applied:
					applied = "time unknown"
				}
				t.Row(m.Version, m.Name, m.OldestBinary, applied)
			}
			if err := t.Flush(); err != nil {
				return err
			}
			return printNewerSchema(ctx, c, conn, migrations[len(migrations)-1].Version)
		})
	}
}

// printNewerSchema prints whether this program is compatible with a newer schema.
func printNewerSchema(ctx context.Context, c *invocation, conn *pgx.Conn, newest int) error {
	if newest <= schema.Version {
		return nil
	}
	err := schema.Check(ctx, conn, c.schema)
	switch {
	case err == nil:
		fmt.Fprintf(c.stdout, "\nnewer than this program, which is built for version %d and may run on it\n", schema.Version)
	case errors.Is(err, schema.ErrTooNew):
		fmt.Fprintf(c.stdout, "\nnewer than this program, which is built for version %d and must not run on it: deploy a newer one\n", schema.Version)
		err = nil // the status command itself succeeded
	}
	return err
}

func migrationObjects(migrations []schema.Migration) []output.Object {
	objects := make([]output.Object, 0, len(migrations))
	for _, m := range migrations {
		o := output.Object{"version": m.Version, "name": m.Name, "oldest_binary": m.OldestBinary, "applied": m.Applied, "applied_at": nil}
		if !m.AppliedAt.IsZero() {
			o["applied_at"] = m.AppliedAt.UTC().Format(time.RFC3339Nano)
		}
		objects = append(objects, o)
	}
	return objects
}

func migratePrint(c *invocation) runFunc {
	format := c.flags.String("format", "sql", "output format `name`: sql prints plain SQL; goose and golang-migrate print a single migration file for that tool")
	c.offer("format", "sql", string(schema.Goose), string(schema.GolangMigrate))
	down := c.flags.Bool("down", false, "print the down migrations")
	from := versionFlag(c, "from", "current `version` of the schema (default: 0, or the latest version with -down)")
	to := versionFlag(c, "to", "target `version` (default: the latest version, or 0 with -down)")
	return func(context.Context) error {
		first, last := 0, schema.Version
		if *down {
			first, last = last, first
		}
		if *from >= 0 {
			first = *from
		}
		if *to >= 0 {
			last = *to
		}
		direction, wrongWay := "up", first > last
		if *down {
			direction, wrongWay = "down", first < last
		}
		if wrongWay || max(first, last) > schema.Version {
			return c.usage("cannot migrate %s from version %d to %d; the newest is %d", direction, first, last, schema.Version)
		}
		switch tool := schema.Tool(*format); {
		case *format == "sql":
			return schema.Print(c.stdout, c.schema, first, last)
		case tool == schema.Goose && *down:
			return c.usage("a file for goose holds both directions: omit -down")
		case tool == schema.Goose, tool == schema.GolangMigrate:
			return tool.Print(c.stdout, c.schema, first, last)
		default:
			return c.usage("-format %q: must be sql, goose or golang-migrate", input.Masked(*format))
		}
	}
}

// versionFlag declares a flag for a version of the schema. Its value is negative if it is not given.
func versionFlag(c *invocation, name, usage string) *int {
	version := c.flags.Int(name, 0, usage)
	*version = -1 // set afterwards, because the help would print -1 if it were the declared default
	return version
}

func migrateGrants(c *invocation) runFunc {
	parts := []struct {
		role schema.Role
		does string
		name *string
	}{
		{role: schema.Application, does: "runs consumers and writes events"},
		{role: schema.Operator, does: "reads messages, dead letters, calls and events"},
		{role: schema.Relay, does: "publishes events"},
		{role: schema.Writer, does: "only writes events"},
	}
	for i, p := range parts {
		parts[i].name = c.flags.String(string(p.role), "", "name of the database `role` that "+p.does)
	}
	return func(context.Context) error {
		var sql strings.Builder
		for _, p := range parts {
			if *p.name == "" {
				continue
			}
			if err := schema.Grants(&sql, c.schema, p.role, *p.name); err != nil {
				return c.usage("-%s: %s", p.role, err)
			}
		}
		if sql.Len() == 0 {
			return c.usage("name a database role: -application, -operator, -relay or -writer")
		}
		_, err := io.WriteString(c.stdout, sql.String())
		return err
	}
}

func migrateCitus(c *invocation) runFunc {
	return func(context.Context) error {
		_, err := io.WriteString(c.stdout, layout.CitusSetup(c.schema))
		return err
	}
}
