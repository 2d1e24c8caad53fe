package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// Server holds the server and session settings for the checks of durability, vacuum and connection limits.
type Server struct {
	// Role is the session user.
	Role string

	SynchronousCommit string
	Fsync             bool
	FullPageWrites    bool
	Autovacuum        bool

	// Neon is set on a server of Neon. Its local disk is only a cache, and a storage service keeps the commits.
	Neon bool

	// Connections is the server's limit for ordinary roles. RoleConnections and
	// DatabaseConnections are further limits; negative means none.
	Connections         int
	RoleConnections     int
	DatabaseConnections int

	// CommitOff lists the ALTER commands that disabled synchronous_commit for
	// roles that may run a consumer. VacuumOff lists Semel's tables with
	// autovacuum disabled.
	CommitOff, VacuumOff []string
}

// ReadServer reads the settings of the server and of the tables in a schema.
func ReadServer(ctx context.Context, db DB, schemaName string) (Server, error) {
	sql := sqlfiles.Load(queryFiles, schemaName)
	var s Server
	err := db.QueryRow(ctx, sql("server")).Scan(&s.Role, &s.SynchronousCommit, &s.Fsync, &s.FullPageWrites, &s.Autovacuum,
		&s.Connections, &s.RoleConnections, &s.DatabaseConnections, &s.Neon)
	if err == nil {
		s.CommitOff, err = texts(ctx, db, sql("commit_settings"), schemaName, []string{"off", "false", "no", "0"})
	}
	if err == nil {
		s.VacuumOff, err = texts(ctx, db, sql("vacuum_off"), schemaName)
	}
	if err != nil {
		return Server{}, fmt.Errorf("read the settings of the server: %w", err)
	}
	return s, nil
}

func texts(ctx context.Context, db DB, sql string, args ...any) ([]string, error) {
	rows, err := db.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

const (
	durabilityCheck = "durability"
	vacuumCheck     = "vacuum"
)

// Durability reports settings that can lose committed transactions.
func (s Server) Durability() []Finding {
	var findings []Finding
	add := func(level Level, found, why, do string) {
		findings = append(findings, Finding{Check: durabilityCheck, Level: level, Found: found, Why: why, Do: do})
	}
	const lost = "a server crash loses the latest commits, whose messages are already acknowledged"
	if s.SynchronousCommit == "off" {
		add(Problem, "synchronous_commit is off on this connection", lost, fmt.Sprintf("ALTER ROLE %s SET synchronous_commit = on, or take it out of the connection string", pgx.Identifier{s.Role}.Sanitize()))
	}
	for _, command := range s.CommitOff {
		add(Problem, command+" has set synchronous_commit to off", lost, command+" RESET synchronous_commit")
	}
	if s.Neon {
		if len(findings) == 0 {
			add(OK, "this is Neon: its storage service keeps the commits, so it needs no fsync", "", "")
		}
		return findings
	}
	if !s.Fsync {
		add(Problem, "fsync is off", "a machine crash can corrupt the whole database", "set fsync = on in postgresql.conf")
	}
	if !s.FullPageWrites {
		add(Warning, "full_page_writes is off", "a crash can leave a torn page, unless the file system writes pages atomically", "set full_page_writes = on in postgresql.conf")
	}
	if len(findings) == 0 {
		add(OK, "commits are flushed to the server's disk", "", "")
	}
	return findings
}

// Vacuum reports disabled autovacuum.
func (s Server) Vacuum() []Finding {
	var findings []Finding
	add := func(table, found, do string) {
		findings = append(findings, Finding{
			Check: vacuumCheck, Object: table, Level: Warning, Found: found,
			Why: "dead rows of purged records and published events stay on disk and slow down every poll", Do: do,
		})
	}
	if !s.Autovacuum {
		add("", "autovacuum or track_counts is off", "set both to on in postgresql.conf")
	}
	for _, table := range s.VacuumOff {
		add(table, "autovacuum_enabled is off", "ALTER TABLE "+table+" RESET (autovacuum_enabled)")
	}
	if len(findings) == 0 {
		return []Finding{{Check: vacuumCheck, Level: OK, Found: "autovacuum is on for all tables"}}
	}
	return findings
}
