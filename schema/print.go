package schema

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Print writes the SQL that migrates a schema up or down between two versions. Use it if a database
// administrator reviews and runs each schema change. For a new schema, from is 0 and to is
// [Version]. Each migration is one transaction and includes the bookkeeping that [Check] reads. It
// waits for each lock at most 4 seconds, or for the session's lock_timeout, and unlike [Up] it does
// not try again. It refuses to run after an earlier migration of the script has failed. For goose
// or golang-migrate, use [Tool.Print].
//
// The script does not skip applied migrations. If it fails halfway, read the version from
// "semel migrate status", and print the rest from there, with the command's flag -from.
//
// # Other tools
//
// Turn off the transaction that your tool puts around the file:
//
//   - For Flyway, put executeInTransaction=false into V42__semel.sql.conf, beside V42__semel.sql.
//   - For dbmate, begin the file with "-- migrate:up transaction:false", and end it with
//     "-- migrate:down".
func Print(w io.Writer, schemaName string, from, to int) error {
	migrations, err := between(schemaName, from, to)
	if err != nil {
		return err
	}
	var b strings.Builder
	if from <= to {
		for _, m := range migrations {
			printUp(&b, m, schemaName)
		}
	} else {
		for _, m := range slices.Backward(migrations) {
			printDown(&b, m, schemaName)
		}
	}
	_, err = io.WriteString(w, b.String())
	return err
}

// between validates a request to print, and returns the migrations that lie
// between its two versions, oldest first.
func between(schemaName string, from, to int) ([]Migration, error) {
	if err := CheckName(schemaName); err != nil {
		return nil, err
	}
	if min(from, to) < 0 || max(from, to) > Version {
		return nil, fmt.Errorf("print migrations of schema %s from version %d to %d: this program knows versions 0 to %d", quote(schemaName), from, to, Version)
	}
	known, err := embedded()
	if err != nil {
		return nil, err
	}
	return known[min(from, to):max(from, to)], nil
}

func printUp(b *strings.Builder, m Migration, schemaName string) {
	fmt.Fprintf(b, "-- Migration %d: %s\n\nBEGIN;\n\n%s\n", m.Version, m.Name, lockStatement(schemaName))
	if m.Version == 1 {
		b.WriteString(createSchema(schemaName))
	} else {
		b.WriteString(refusal(schemaName, "NOT EXISTS", m.Version-1, "apply"))
	}
	record := Qualify("INSERT INTO semel.schema_migrations (version, name, oldest_binary)\nVALUES", schemaName)
	fmt.Fprintf(b, "\n%s\n%s (%d, '%s', %d);\n\nCOMMIT;\n", Qualify(m.up, schemaName), record, m.Version, m.Name, m.OldestBinary)
}

func printDown(b *strings.Builder, m Migration, schemaName string) {
	record := Qualify("DELETE FROM semel.schema_migrations WHERE version =", schemaName)
	inOrder := refusal(schemaName, "EXISTS", m.Version+1, "revert")
	fmt.Fprintf(b, "-- Reverts migration %d: %s\n\nBEGIN;\n\n%s\n%s%s %d;\n\n%s\nCOMMIT;\n",
		m.Version, m.Name, lockStatement(schemaName), inOrder, record, m.Version, Qualify(m.down, schemaName))
}

// lockStatement returns the SQL that takes the advisory lock of [Up], and then limits the waits for tables.
func lockStatement(schemaName string) string {
	return fmt.Sprintf("SELECT pg_advisory_xact_lock(%d);\n%s;", lockKey(schemaName), boundWaits(longestWait))
}

// refusal returns a statement that keeps the migrations of a script in order. psql continues after an
// error, and would otherwise skip a migration that has timed out.
//
// The statement fails if the row of version in schema_migrations meets the condition, which is "EXISTS" or
// "NOT EXISTS". remedy is the verb for its message: "apply" or "revert".
func refusal(schemaName, condition string, version int, remedy string) string {
	const statement = `DO $$ BEGIN
    IF %[1]s (SELECT FROM semel.schema_migrations WHERE version = %[2]d) THEN
        RAISE '%[3]s migration %[2]d first';
    END IF;
END $$;
`
	return Qualify(fmt.Sprintf(statement, condition, version, remedy), schemaName)
}
