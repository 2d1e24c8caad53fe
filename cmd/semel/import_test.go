package main_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// oldTable returns a database with a table of handled ids. Its names need quotes.
func oldTable(t *testing.T, columnType, rows string) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE DOMAIN event_id AS text; CREATE TABLE "Old.""ids" ("Id" `+columnType+`); INSERT INTO "Old.""ids" `+rows)
	require.NoError(t, err)
	return db
}

func importArgs(db *pgtest.DB, more ...string) []string {
	table := pgx.Identifier{db.Schema, `Old."ids`}.Sanitize()
	return append([]string{"import", "-schema", db.Schema, "-from", table, "-id", `"Id"`, "-consumer", "shipping"}, more...)
}

func requireOutcome(t *testing.T, db *pgtest.DB, want handler.Outcome, msg handler.Message) {
	t.Helper()
	in, err := inbox.New(db.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Schema: db.Schema})
	require.NoError(t, err)
	got, err := in.Process(t.Context(), &msg)
	require.NoError(t, err)
	require.Equal(t, want, got, msg.ID)
}

func TestImport_EngineRecognisesIDs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const lower, version8 = "0191e2a0-0000-7abc-8000-0123456789ab", "0191e2a0-0000-8abc-8000-0123456789ab"
	upper := strings.ToUpper(lower)
	tests := []struct{ name, columnType, letterCase, id, other string }{
		{name: "UUID", columnType: "uuid", id: lower, other: upper},
		{name: "UUIDVersion8", columnType: "uuid", id: version8, other: lower},
		{name: "UUIDSentInUpperCase", columnType: "uuid", letterCase: "upper", id: upper, other: lower},
		{name: "UpperCaseText", columnType: "varchar(40)", id: upper, other: lower},
		{name: "Domain", columnType: "event_id", id: " é\n", other: "é"},
		{name: "Padded", columnType: "char(3)", id: "a", other: "a  "},
		{name: "Integer", columnType: "bigint", id: "9007199254740993", other: "9007199254740992"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := oldTable(t, tt.columnType, `VALUES ('`+tt.id+`')`)

			mustRun(t, db, importArgs(db, "-yes", "-case", tt.letterCase)...)

			requireOutcome(t, db, handler.Duplicate, handler.Message{ID: tt.id, Payload: []byte("any")})
			requireOutcome(t, db, handler.Processed, handler.Message{ID: tt.other})
		})
	}
}

// A service imported evt_7, and Stripe resent it. It was credited again, because its id is stripe:evt_7.
func TestImport_ResentWebhook(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.Setup(t)
	b.Exec(t, `CREATE TABLE "Old.""ids" ("Id") AS VALUES ('evt_7'), ('evt_8')`)
	in, stripe := b.Inbox(t, inboxkit.Effect, inbox.Config{}), webhook.Stripe("whsec_test_not_a_real_secret")
	hook, err := webhook.NewHandler(in, stripe, webhook.Config{Accept: in.Process, Timeout: deadline})
	require.NoError(t, err)
	send := func(id string) (effects int) {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"id":"`+id+`","type":"charge.succeeded"}`))
		request.Header.Set("Content-Type", "application/json")
		require.NoError(t, stripe.Sign(request, time.Now()))
		answer := httptest.NewRecorder()
		hook.ServeHTTP(answer, request)
		require.Equal(t, http.StatusOK, answer.Code)
		return b.Effects(t, "stripe:"+id)
	}
	operator := asRole(t, b.DB, "-operator")

	require.Contains(t, mustRun(t, b.DB, importArgs(b.DB, "-yes")...), `note: if "evt_7" is the id of a webhook`)
	require.Equal(t, 1, send("evt_7"))
	warned := doctor(t, operator, nil)
	require.Regexp(t, `warning +imported ids, consumer "shipping": ids such as "evt_8"`, warned.stdout)

	require.Contains(t, mustRun(t, b.DB, importArgs(b.DB, "-yes", "-prefix", "stripe:")...), `must have ids such as "stripe:evt_7"`)
	require.Zero(t, send("evt_8"))
	require.Equal(t, 1, send("evt_9"))
	require.NotContains(t, doctor(t, operator, nil).stdout, "imported ids")
}

// The prefix keeps its case, counts for an id's length, and makes no blank id usable.
func TestImport_Prefix(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := oldTable(t, "text", `VALUES ('a'), (''), (' '), (NULL), (repeat('x', 249)), (repeat('x', 250))`)

	out := mustRun(t, db, importArgs(db, "-yes", "-prefix", "/shop ", "-case", "upper")...)

	require.Contains(t, out, "2 imported\n1 skipped: NULL\n3 skipped: unusable id\n")
	requireOutcome(t, db, handler.Duplicate, handler.Message{ID: "/shop A"})
}

// A table was filled from a CSV file, which left a byte order mark and spaces around some ids.
// The import succeeded without a note, and those messages could run again.
func TestImport_PaddedIDs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := oldTable(t, "text", `VALUES ('a'), ('b c'), ('d '), ('d '), (E'e\r'), (' f'), (U&'\FEFFg'), (' '), (repeat('x', 300) || ' ')`)

	require.Contains(t, mustRun(t, db, importArgs(db, "-yes")...), `byte order mark at either end: 4, such as " f"`)
	require.Contains(t, mustRun(t, db, importArgs(db, "-yes", "-prefix", "shop:")...), `byte order mark at either end: 4, such as "shop: f"`)

	_, err := db.Pool.Exec(t.Context(), `DELETE FROM "Old.""ids" WHERE "Id" NOT LIKE '%g'`)
	require.NoError(t, err)
	require.Contains(t, mustRun(t, db, importArgs(db, "-yes")...), `: 1, such as "\ufeffg"`)
}

// The read-only operator makes the dry run, and the application role imports.
func TestImport_Counts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := oldTable(t, "text", `VALUES ('a'), ('b'), ('known'), ('alias'), ('dead'), ('a'), (NULL), (NULL), (' ')`)
	requireOutcome(t, db, handler.Processed, handler.Message{ID: "known", AliasID: "alias"})
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('shipping'), message_id('dead'), 5)`)
	require.NoError(t, err)
	operator, application := asRole(t, db, "-operator"), asRole(t, db, "-application")
	require.Contains(t, semel(t, operator.URL, importArgs(db)...).stderr, "permission denied for table")
	for _, role := range []*pgtest.DB{operator, application} {
		u, err := url.Parse(role.URL)
		require.NoError(t, err)
		_, err = db.Pool.Exec(t.Context(), `GRANT SELECT ("Id") ON "Old.""ids" TO `+u.User.Username())
		require.NoError(t, err)
	}

	dry := semel(t, operator.URL, importArgs(db, "-json")...)
	require.Equal(t, 1, dry.code)
	require.Contains(t, dry.stderr, "add -yes")
	requireGolden(t, "import.json", dry.stdout)
	requireGolden(t, "import_yes.txt", mustRun(t, application, importArgs(db, "-yes", "-batch", "2")...))
	requireOutcome(t, db, handler.Duplicate, handler.Message{ID: "alias", Payload: []byte("other")})

	_, err = db.Pool.Exec(t.Context(), `ALTER TABLE "Old.""ids" ENABLE ROW LEVEL SECURITY`)
	require.NoError(t, err)
	require.Contains(t, semel(t, operator.URL, importArgs(db)...).stderr, "row-level security")
}

// A trigger drops the third record, so the import stops. The next run continues.
func TestImport_ResumesBehindPgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := oldTable(t, "int", `SELECT generate_series(1, 5)`)
	through := &pgtest.DB{Schema: db.Schema, URL: db.PgBouncer(t)}
	_, err := db.Pool.Exec(t.Context(), `CREATE SEQUENCE n;
		CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER skip BEFORE INSERT ON processed_messages FOR EACH ROW WHEN (nextval('n') = 3) EXECUTE FUNCTION skip()`)
	require.NoError(t, err)
	args := importArgs(db, "-yes", "-batch", "2")

	require.Contains(t, semel(t, through.URL, args...).stderr, "import stopped after 2 of 5 ids")
	require.Contains(t, mustRun(t, through, args...), "3 imported\n2 skipped: already recorded\n")
}

// A consumer claims two ids in the opposite order to the import. Neither side fails.
func TestImport_BesideConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := oldTable(t, "uuid", `VALUES ('`+eventID(1)+`'), ('`+eventID(2)+`'), ('`+eventID(3)+`')`)
	var out strings.Builder
	cmd := program(t.Context(), db.URL, importArgs(db, "-yes")...)
	cmd.Stdout, cmd.Stderr = &out, &out

	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		_, err := dedup.NewStore(db.Schema).Claim(t.Context(), tx, "shipping", eventID(2))
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		testkit.Await(t, "a session that waits for this transaction", func() (waits bool) {
			const blocked = `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`
			return tx.QueryRow(t.Context(), blocked).Scan(&waits) == nil && waits
		})
		_, err = dedup.NewStore(db.Schema).Claim(t.Context(), tx, "shipping", eventID(1))
		return err
	}))

	require.NoError(t, cmd.Wait(), &out)
	require.Contains(t, out.String(), "1 imported\n2 skipped: already recorded\n")
}

func TestImport_Refused(t *testing.T) {
	t.Parallel()

	db := oldTable(t, "bytea", `VALUES ('a')`)
	for want, args := range map[string][]string{
		"type bytea is not uuid, text or an integer": nil,
		"needs -from, -id and -consumer":             {"-id", ""},
		"must be upper or lower":                     {"-case", "title"},
		"-batch must be at least 1":                  {"-batch", "0"},
		"shorter than 255 bytes":                     {"-prefix", strings.Repeat("x", 255)},
		"unusable consumer name":                     {"-consumer", " "},
		"not a valid identifier":                     {"-from", "events WHERE true"},
		`relation "missing" does not exist`:          {"-from", "missing"},
		"column t.id does not exist":                 {"-id", "Id"},
	} {
		r := semel(t, db.URL, importArgs(db, append(args, "-yes")...)...)
		require.NotZero(t, r.code)
		require.Contains(t, r.stderr, want)
	}
}
