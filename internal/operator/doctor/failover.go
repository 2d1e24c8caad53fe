package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

const failoverCheck = "failover"

// Replication holds the facts that decide whether a failover can lose commits.
type Replication struct {
	InRecovery bool // the server is a standby
	ReadOnly   bool // this connection may not write

	// StandbyNames is synchronous_standby_names, and Senders are the clients that it may match.
	StandbyNames string
	Senders      []WALSender

	SynchronousCommit string

	// WeakCommit lists the ALTER commands that set synchronous_commit to local or
	// remote_write for roles that may run a consumer.
	WeakCommit []string

	// MayWait is set if the role may run the statement that waits for the standby.
	MayWait bool
}

// ReadReplication reads the facts for the consumers of a schema.
func ReadReplication(ctx context.Context, db DB, schemaName string) (Replication, error) {
	sql := sqlfiles.Load(queryFiles, schemaName)
	var r Replication
	err := db.QueryRow(ctx, sql("failover")).Scan(&r.InRecovery, &r.ReadOnly, &r.StandbyNames, &r.SynchronousCommit, &r.MayWait)
	if err == nil {
		r.WeakCommit, err = texts(ctx, db, sql("commit_settings"), schemaName, []string{"local", "remote_write"})
	}
	if err == nil {
		r.Senders, err = pgscan.All(ctx, db, pgx.RowToStructByPos[WALSender], sql("wal_senders"))
	}
	if err != nil {
		return Replication{}, fmt.Errorf("read the settings of replication: %w", err)
	}
	return r, nil
}

// Failover reports what a failover could lose. A server without a synchronous standby has
// a finding only if a failover is expected; see [ExpectsFailover].
func (r Replication) Failover(expected bool) []Finding {
	var findings []Finding
	add := func(level Level, found, why, do string) {
		findings = append(findings, Finding{Check: failoverCheck, Level: level, Found: found, Why: why, Do: do})
	}
	const toPrimary = "connect to the primary, for example with all hosts and target_session_attrs=read-write"
	switch {
	case r.InRecovery: // its own settings say nothing about the primary's
		add(Warning, "this server is a standby", "consumers and relays cannot work on it, and the other findings describe it, not the primary", toPrimary)
		return findings
	case r.ReadOnly:
		add(Warning, "this connection is read-only", "consumers and relays cannot work with it; the server may be a former primary", toPrimary)
	}
	if r.StandbyNames == "" {
		if expected {
			findings = append(findings, r.withoutStandbyNames())
		}
		return findings
	}
	const weak = "with local, a failover can lose database commits; with remote_write, it can if the standby's machine also fails"
	if r.SynchronousCommit == "local" || r.SynchronousCommit == "remote_write" {
		add(Warning, "synchronous_commit is "+r.SynchronousCommit+" on this connection", weak, "set it to on for the server, the role and the connection string")
	}
	for _, command := range r.WeakCommit {
		add(Warning, command+" has set synchronous_commit to local or remote_write", weak, command+" RESET synchronous_commit")
	}
	if !r.MayWait {
		add(Problem, "this role lacks EXECUTE on pg_logical_emit_message", "Semel uses it to wait for the standby, so consumers, relays and calls stop",
			"GRANT EXECUTE on that function (the overload with two text arguments) to each role that uses Semel")
	}
	standbys := judgeStandbys(r.StandbyNames, r.Senders)
	// An OK finding says that commits wait for a standby. It is left out if another finding puts that in
	// doubt.
	commitsWait := len(findings) == 0 && r.SynchronousCommit != "off" // the durability check reports off
	if standbys.Level != OK || commitsWait {
		findings = append(findings, standbys)
	}
	return findings
}

// withoutStandbyNames returns the finding for a server whose commits wait for no standby. A managed
// service may still protect those commits by replicating the disk, but no query can detect that.
func (r Replication) withoutStandbyNames() Finding {
	f := Finding{
		Check: failoverCheck, Level: NotChecked,
		Found: "synchronous_standby_names is empty, and the doctor cannot see whether the server's disk is replicated",
		Why:   "a failover keeps the latest commits only if the new primary has a synchronous copy of that disk",
		Do: "nothing if your provider keeps such a copy, as Cloud SQL with high availability, RDS Multi-AZ and Aurora do; " +
			"otherwise name the standbys that may be promoted in synchronous_standby_names",
	}
	if i := slices.IndexFunc(r.Senders, func(s WALSender) bool { return s.MayBeStandby }); i >= 0 {
		f.Level = Warning
		f.Why = fmt.Sprintf("%q replicates asynchronously, so promoting it can lose database commits whose messages are already acknowledged", r.Senders[i].Name)
	}
	return f
}
