package clusters_test

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// documentedOptions are those of the manual's connection string, besides target_session_attrs.
const documentedOptions = "&connect_timeout=2&pool_ping_timeout=2s"

// The roles have the documented grants, and their names as passwords.
const (
	applicationRole = "shop"
	relayRole       = "relay"
	operatorRole    = "operator"
)

const createApplication = `
	CREATE ROLE shop LOGIN PASSWORD 'shop';
	CREATE ROLE relay LOGIN PASSWORD 'relay' REPLICATION;
	CREATE ROLE operator LOGIN PASSWORD 'operator';
	CREATE TABLE public.accounts AS SELECT id, 0 AS number FROM generate_series(0, 19) AS id;
	CREATE TABLE public.changes (id bigint, account int, number int, written timestamptz DEFAULT now());
	CREATE TABLE public.effects (
		position bigint GENERATED ALWAYS AS IDENTITY, change bigint, applied timestamptz DEFAULT clock_timestamp());`

// route is the way from Semel to the primary.
type route int

const (
	bothHosts route = iota // the documented connection string
	oneName                // an address that the situation moves, without target_session_attrs
	pgBouncer              // a pooler in transaction mode, before an address that follows the primary
)

// database is a pair that fails, or else a single server that does not.
type database struct {
	pair   *pgserver.Pair
	single *pgserver.Server

	// name leads to the primary, unless the route is bothHosts.
	name *faultproxy.Proxy

	// urls are Semel's connection strings, by role.
	urls map[string]string
}

func startSingle(t *testing.T, s setup) *database {
	t.Helper()
	server, err := pgserver.Create(t.Context(), programs(t, s.major), "")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	d := &database{single: server}
	d.prepare(t, bothHosts)
	return d
}

func startPair(t *testing.T, s setup) *database {
	t.Helper()
	d := &database{pair: pgserver.StartPair(t, pgserver.PairConfig{Programs: programs(t, s.major), Asynchronous: s.asynchronous})}
	d.prepare(t, s.route)
	d.pair.AwaitReplay(t)
	return d
}

func programs(t *testing.T, major int) string {
	t.Helper()
	bin, err := pgserver.Programs()
	if major != 0 {
		bin, err = pgserver.ProgramsOf("../..", major)
	}
	if err != nil {
		services.Missing(t, err.Error())
	}
	return bin
}

// prepare creates the tables and the roles.
func (d *database) prepare(t *testing.T, way route) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), d.primary().LocalURL())
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	_, err = schema.Up(t.Context(), conn, schema.Default, 0)
	require.NoError(t, err)
	d.primary().Exec(t, createApplication+grants(t))

	if way != bothHosts {
		d.name = faultproxy.New(t, d.primary().Address())
	}
	d.urls = map[string]string{}
	for _, role := range []string{applicationRole, relayRole} {
		d.urls[role] = d.urlBy(t, way, role)
	}
}

// grants returns the statements that give each role its privileges.
func grants(t *testing.T) string {
	t.Helper()
	var sql strings.Builder
	require.NoError(t, schema.Grants(&sql, schema.Default, schema.Application, applicationRole))
	require.NoError(t, schema.Grants(&sql, schema.Default, schema.Relay, relayRole))
	require.NoError(t, schema.Grants(&sql, schema.Default, schema.Operator, operatorRole))
	require.NoError(t, schema.Grants(&sql, schema.Default, schema.Application, operatorRole))
	return sql.String() + `GRANT ALL ON public.accounts, public.changes, public.effects TO shop;`
}

func (d *database) urlBy(t *testing.T, way route, role string) string {
	t.Helper()
	if way == bothHosts {
		return d.directURL(role)
	}
	named := "postgres://" + url.UserPassword(role, role).String() + "@" + d.name.Addr() + "/postgres?sslmode=disable"
	if way == oneName {
		return named
	}
	return (&pgtest.DB{URL: named, Schema: "public"}).PgBouncer(t) + "&default_query_exec_mode=cache_describe"
}

// directURL returns the documented connection string of a role.
func (d *database) directURL(role string) string {
	superuser := d.primary().URL()
	if d.pair != nil {
		superuser = d.pair.URL()
	}
	_, hosts, _ := strings.Cut(superuser, "@")
	return "postgres://" + url.UserPassword(role, role).String() + "@" + hosts + documentedOptions
}

func (d *database) primary() *pgserver.Server {
	if d.pair != nil {
		return d.pair.Primary
	}
	return d.single
}

// moveName lets the name lead to the current primary.
func (d *database) moveName() {
	if d.name != nil {
		d.name.Redirect(d.primary().Address())
	}
}

// rowTimes selects the times of the visible rows that the load creates. They identify the rows.
// The record of a stored message gets a new time when it is handled, and then counts as another row.
// So does the result of a call, which may be the only commit that a busy ledger loses.
const rowTimes = `
	SELECT written AS at FROM public.changes
	UNION ALL SELECT applied FROM public.effects
	UNION ALL SELECT processed_at FROM semel.processed_messages
	UNION ALL SELECT created_at FROM semel.calls
	UNION ALL SELECT updated_at FROM semel.calls WHERE semel.call_state_name(state) = 'done'`

// visibleRows returns the rows that the primary shows now, for [database.missing].
func (d *database) visibleRows(t *testing.T) []time.Time {
	t.Helper()
	return pgserver.Query[[]time.Time](t, d.primary(), `SELECT array_agg(at) FROM (`+rowTimes+`) AS visible`)
}

// missing returns how many of the rows the primary lacks. It shows that a failure has removed commits.
func (d *database) missing(t *testing.T, rows []time.Time) int {
	t.Helper()
	return pgserver.Query[int](t, d.primary(), `SELECT count(*) FROM (SELECT unnest($1::timestamptz[]) EXCEPT (`+rowTimes+`)) AS missing`, rows)
}

// rowsOf reads the rows of a query from the primary, into the fields of T.
func rowsOf[T any](t *testing.T, d *database, sql string) []T {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), d.primary().LocalURL())
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	rows, _ := conn.Query(t.Context(), sql) // CollectRows returns the error
	values, err := pgx.CollectRows(rows, pgx.RowToStructByPos[T])
	require.NoError(t, err)
	return values
}

// connect returns a pool of 8, which the caller closes.
func connect(t *testing.T, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=8")
	require.NoError(t, err)
	return pool
}
