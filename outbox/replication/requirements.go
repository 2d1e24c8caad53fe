package replication

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// spare is how many slots and WAL senders a relay leaves to standbys and backups.
// Relays that start at the same moment may count the same free slots, and so leave fewer.
const spare = 2

// errAnyStandby keeps a relay from taking the place of a standby. Commits would wait
// for the relay, which never confirms them.
var errAnyStandby = errors.New(`synchronous_standby_names contains "*", so the relay would count as a synchronous standby: list the standbys by name`)

// checkServer reports all missing settings together, and returns the server's
// major version.
func (s *session) checkServer(ctx context.Context) (version int, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var level, standbys string
	var slots, senders int
	if err := s.pool.QueryRow(ctx, s.sql("server")).Scan(&version, &level, &standbys, &slots, &senders); err != nil {
		return 0, fmt.Errorf("read the server's settings: %w", err)
	}
	var errs []error
	decodesOnDemand := level == "replica" && version >= 19 // the first logical slot raises the effective level
	if level != "logical" && !decodesOnDemand {
		errs = append(errs, fmt.Errorf("wal_level is %s: set it to logical and restart the server", level))
	}
	if slots <= spare {
		errs = append(errs, fmt.Errorf("too few replication slots are free (%d, and a relay leaves %d): raise max_replication_slots", slots, spare))
	}
	if senders <= spare {
		errs = append(errs, fmt.Errorf("too few WAL senders are free (%d, and a relay leaves %d): raise max_wal_senders", senders, spare))
	}
	if strings.Contains(standbys, "*") {
		errs = append(errs, errAnyStandby)
	}
	return version, errors.Join(errs...)
}

// ensurePublication creates or replaces the publication, unless it already sends exactly the outbox's
// inserts. It returns the publication's revision, by which the session notices a later change. version
// is the server's major version.
func (s *session) ensurePublication(ctx context.Context, version int) (revision string, err error) {
	revision, err = s.revision(ctx)
	if revision != "" || err != nil {
		return revision, err
	}
	statement := s.publicationStatement(version)
	creating, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	failure := s.conn.Exec(creating, statement).Close()
	revision, err = s.revision(ctx)
	if revision != "" || err != nil { // another relay may have been faster
		return revision, err
	}
	if failure == nil { // The replication connection has created the publication, but the pool does not see it.
		return "", errOtherServer
	}
	advice, err := s.publicationAdvice(ctx, statement)
	if err != nil {
		return "", fmt.Errorf("create the publication: %w: %w", failure, err)
	}
	return "", fmt.Errorf("create the publication: %w: %s", failure, advice)
}

// publicationAdvice lists the steps that create the publication, each with a role that
// may run it. Owning the outbox is not enough: the role also needs CREATE on the database.
func (s *session) publicationAdvice(ctx context.Context, statement string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var database, databaseOwner, outboxOwner, otherOwner string
	var mayCreate bool // mayCreate is set if the owner of the outbox may create a publication.
	row := s.pool.QueryRow(ctx, s.sql("owners"), s.Schema, s.publication)
	if err := row.Scan(&database, &databaseOwner, &outboxOwner, &mayCreate, &otherOwner); err != nil {
		return "", fmt.Errorf("find the owner of the outbox: %w", err)
	}
	var steps []string
	if !mayCreate {
		steps = append(steps, fmt.Sprintf("as role %s, run GRANT CREATE ON DATABASE %s TO %s", databaseOwner, database, outboxOwner))
	}
	if otherOwner != "" { // The publication exists, and the owner of the outbox may not drop it.
		steps = append(steps, fmt.Sprintf("as role %s, run DROP PUBLICATION %s", otherOwner, s.publication))
	}
	steps = append(steps, fmt.Sprintf("as role %s, run %s", outboxOwner, statement))
	return strings.Join(steps, "; then "), nil
}

// publicationStatement returns the SQL that replaces the publication. That SQL blocks no writer. From
// PostgreSQL 15 on, a column list keeps the payloads out of the stream.
func (s *session) publicationStatement(version int) string {
	table := pgx.Identifier{s.Schema, "outbox"}.Sanitize()
	if version >= 15 {
		table += " (id, aggregatetype, aggregateid)"
	}
	return fmt.Sprintf("DROP PUBLICATION IF EXISTS %[1]s; CREATE PUBLICATION %[1]s FOR TABLE %[2]s "+
		"WITH (publish = 'insert', publish_via_partition_root = true)", s.publication, table)
}

// revision returns a text that changes whenever the publication does. It is empty if the publication is
// missing, or does not send exactly the outbox's inserts.
func (s *session) revision(ctx context.Context) (revision string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	state, err := s.probe(ctx)
	return state.revision, err
}
