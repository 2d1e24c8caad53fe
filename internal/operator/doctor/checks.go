package doctor

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// Command holds the inputs that semel doctor has and the console lacks.
type Command struct {
	// Config is the parsed connection string. Pooled is set if a connection pooler was detected.
	Config *pgxpool.Config
	Pooled bool

	// Consumer, if set, limits the checks to one consumer. Retention, if set, replaces the retention that the
	// consumers have recorded.
	Consumer  string
	Retention time.Duration

	// SourcesFor names a later check of a broker, "group" or "queue", that needs the consumers' sources: the
	// Kafka groups and the queues that they have recorded. [ForCommand] reports a failed read of the sources
	// as a finding of that check, or of the check "source" if SourcesFor is empty.
	SourcesFor string

	// The command supplies the checks that open further connections. All are required.
	//   - Buckets checks that each bucket of a topic belongs to exactly one database.
	//   - CallKeys checks that different calls to providers do not share an idempotency key.
	//   - Overview reads the state that semel check judges.
	Buckets, CallKeys func() []Finding
	Overview          func() (*health.Overview, error)
}

// ForCommand runs the checks of semel doctor on conn. It also returns the consumers, for the checks of brokers.
func ForCommand(ctx context.Context, conn *pgx.Conn, schemaName string, cmd Command) ([]Finding, []Consumer) {
	e := exam{db: conn, schema: schemaName, cmd: cmd, session: conn.PgConn().ParameterStatus}
	e.tables, e.usable = Schema(ctx, conn, schemaName)
	if e.usable {
		e.recorded, e.settingsErr = dedupstore.New(schemaName).LoadSettings(ctx, conn)
	}
	e.consumers = Consumers(e.recorded, cmd.Consumer, cmd.Retention)
	return e.run(ctx, command), e.consumers
}

// ForConsole runs the checks of the console's overview. It fails if it cannot read the consumers' settings.
func ForConsole(ctx context.Context, pool *pgxpool.Pool, schemaName string) ([]Finding, error) {
	recorded, err := dedupstore.New(schemaName).LoadSettings(ctx, pool)
	if err != nil {
		return nil, err
	}
	e := exam{db: pool, schema: schemaName, usable: true, consumers: Consumers(recorded, "", 0)}
	return e.run(ctx, console), nil
}

// scope says which programs run a check, and under which condition.
type scope int

const (
	command scope = 1 << iota
	console

	// needsTables skips the check unless [Schema] finds the tables usable.
	needsTables

	// needsServer skips the check if [ReadServer] has failed.
	needsServer
)

// exam is one run of the checks.
type exam struct {
	db interface {
		DB
		dedup.DB
	}
	schema    string
	usable    bool // set if the schema is compatible with this program, so that checks may read its tables
	consumers []Consumer

	// The remaining fields are set only for the command.
	cmd         Command
	session     func(name string) string      // returns a setting of the connection's session
	tables      Finding                       // the result of [Schema]
	recorded    []dedupstore.ConsumerSettings // the settings that the consumers have stored at their start
	settingsErr error                         // the error of reading recorded
}

// run runs the checks of one program, which is command or console. Findings of the same level are shown in
// the order of the list below.
func (e *exam) run(ctx context.Context, program scope) []Finding {
	db, schema, consumers := e.db, e.schema, e.consumers
	server, serverErr := ReadServer(ctx, db, schema)
	layout := func() []Finding { return Layout(ctx, db, schema) }

	checks := []struct {
		scope scope
		run   func() []Finding
	}{
		{command, func() []Finding { return Connection(e.cmd.Config) }},
		{command, func() []Finding { return []Finding{e.tables} }},
		{command, func() []Finding { return Session(e.session) }},
		{command | needsTables, func() []Finding { return []Finding{Rights(ctx, db, schema)} }},
		{command | needsTables, func() []Finding { return SharedSchema(ctx, db, schema) }},
		{command | needsTables, layout},
		{command | console, func() []Finding { return ifFailed("server", serverErr) }},
		{command | console | needsServer, server.Durability},
		{command | console | needsServer, server.Vacuum},
		{console | needsTables, layout}, // the console shows the server first
		{command | needsServer, func() []Finding { return server.Pools(consumers, e.cmd.Pooled) }},
		{command, func() []Finding { return e.failover(ctx) }},
		{command, e.settings},
		{command, func() []Finding { return e.readSources(ctx) }},
		{command | console, func() []Finding { return Retries(consumers) }},
		{command | console, func() []Finding { return DeadLetters(consumers) }},
		{command | needsTables, e.cmd.Buckets},
		{command | needsTables, e.cmd.CallKeys},
		{command | needsTables, e.judged},
		{command | needsTables, func() []Finding { return InboxBacklogs(ctx, db, schema, consumers) }},
		{command | console | needsTables, func() []Finding { return ProviderRetentions(ctx, db, schema, consumers) }},
		{command | needsTables, func() []Finding { return BareIDs(ctx, db, schema, consumers) }},
		{command | console | needsTables, func() []Finding { return Purges(ctx, db, schema, consumers) }},
		{command | needsTables, func() []Finding { return Sequences(ctx, db, schema) }},
		{command | needsTables, func() []Finding { return Relays(ctx, db, schema) }},
		{command | console | needsTables, func() []Finding { return Archive(ctx, db, schema) }},
		{command | needsTables, func() []Finding { return Slots(ctx, db, schema) }},
	}

	var unmet scope
	if !e.usable {
		unmet |= needsTables
	}
	if serverErr != nil {
		unmet |= needsServer
	}
	var findings []Finding
	for _, check := range checks {
		if check.scope&program != 0 && check.scope&unmet == 0 {
			findings = append(findings, check.run()...)
		}
	}
	return findings
}

func (e *exam) failover(ctx context.Context) []Finding {
	replication, err := ReadReplication(ctx, e.db, e.schema)
	if err != nil {
		return []Finding{QueryFailed("failover", "", err)}
	}
	return replication.Failover(ExpectsFailover(e.cmd.Config))
}

func (e *exam) settings() []Finding {
	if e.settingsErr != nil {
		return []Finding{QueryFailed("settings", "", e.settingsErr)}
	}
	return Settings(e.consumers)
}

// readSources adds the groups and queues to e.consumers, for the checks of brokers that follow the exam. It
// has a finding only if it fails.
func (e *exam) readSources(ctx context.Context) []Finding {
	if len(e.recorded) == 0 {
		return nil
	}
	return ifFailed(cmp.Or(e.cmd.SourcesFor, "source"), ReadSources(ctx, e.db, e.schema, e.consumers))
}

func ifFailed(check string, err error) []Finding {
	if err == nil {
		return nil
	}
	return []Finding{QueryFailed(check, "", err)}
}
