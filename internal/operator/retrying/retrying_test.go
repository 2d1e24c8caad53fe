package retrying_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

type testBundle struct {
	*pgtest.DB
	store retrying.Store
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{DB: pgtest.New(t)}
	b.store = retrying.NewStore(b.Schema)
	return b
}

func (b *testBundle) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func (b *testBundle) count(t *testing.T, sql string) (n int64) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), sql).Scan(&n))
	return n
}

// delay stores the messages <prefix>1 to <prefix>n with one ready time. In the error, %s is the number.
func (b *testBundle) delay(t *testing.T, consumer, prefix string, n int, errorFormat string) {
	t.Helper()
	b.exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id($1), $1) ON CONFLICT DO NOTHING`, consumer)
	b.exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, message_type, key_hash, attempts, errors, first_failed_at, last_failed_at, ready_at)
		SELECT consumer_id($1), md5($2::text || n)::uuid, $2 || n, 'order.paid', hashtextextended($2 || n, 0), 3, ARRAY[format($4, n), 'semel attempts by schedule: 3 of 8'],
			now() - interval '1 hour', now(), now() + interval '24 hours'
		FROM generate_series(1, $3::int) AS n`, consumer, prefix, n, errorFormat)
}

func (b *testBundle) survey(t *testing.T, f retrying.Filter) *retrying.Survey {
	t.Helper()
	survey, err := b.store.Survey(t.Context(), b.Pool, f)
	require.NoError(t, err)
	return survey
}

// runLargest runs the largest group of a survey.
func (b *testBundle) runLargest(t *testing.T, survey *retrying.Survey, search string) retrying.Result {
	t.Helper()
	g := survey.Groups[0]
	result, err := b.store.RunNow(t.Context(), b.Pool, retrying.Selection{ConsumerID: g.ConsumerID, Group: g.ID, Search: search, At: survey.At}, "ann", nil)
	require.NoError(t, err)
	return result
}

// mix stores the group m1 to m8 in all states, and two other groups.
func (b *testBundle) mix(t *testing.T) {
	t.Helper()
	b.delay(t, "shipping", "m", 8, "order %s: status 503")
	b.delay(t, "shipping", "other", 2, "order %s: status 401")
	b.delay(t, "billing", "m", 1, "order %s: status 503")
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, message_type, reason) VALUES (consumer_id('shipping'), md5('m8')::uuid, 'm8', 'order.paid', 'permanent');
		UPDATE inbox_messages SET dead_letter_id = 1, message_text = NULL, message_type = NULL WHERE message_text = 'm8';
		UPDATE inbox_messages SET ready_at = now() - interval '1 second' WHERE message_text = 'm2';
		UPDATE inbox_messages SET lease_owner = gen_random_uuid() WHERE message_text = 'm3';
		UPDATE inbox_messages SET ready_at = NULL, parked_at = now(), dead_letter_id = 99 WHERE message_text = 'm4';
		UPDATE inbox_messages SET ready_at = NULL, key_hash = hashtextextended('m1', 0) WHERE message_text = 'm5'`)
}

func TestSurvey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.Empty(t, b.survey(t, retrying.Filter{}).Groups)
	b.mix(t)

	survey := b.survey(t, retrying.Filter{})

	require.False(t, survey.Partial)
	require.Len(t, survey.Groups, 3)
	g := &survey.Groups[0]
	require.Equal(t, []any{"shipping", "order.paid", "order *: status 503", int64(6), int64(4)}, []any{g.Consumer, g.Type, g.Pattern, g.Count, g.Delayed})
	require.Equal(t, 25*time.Hour, g.Next.Sub(g.Oldest))
	messages, err := b.store.Messages(t.Context(), b.Pool, g, retrying.MaxListed)
	require.NoError(t, err)
	states, behind := map[string]string{}, map[string]int64{}
	for _, m := range messages {
		states[m.ID], behind[m.ID] = string(m.State), m.Behind
	}
	require.Equal(t, map[string]string{"m1": "delayed", "m2": "ready", "m3": "taken", "m6": "delayed", "m7": "delayed", "m8": "delayed"}, states)
	require.Equal(t, []int64{1, 0}, []int64{behind["m1"], behind["m6"]})
	require.Len(t, b.survey(t, retrying.Filter{Consumer: "billing"}).Groups, 1)
	require.Empty(t, b.survey(t, retrying.Filter{Consumer: "unknown"}).Groups)
}

func TestSurvey_SearchIsLiteralInAnyCase(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.delay(t, "shipping", "a", 1, `Größe 100%% in C:\dir (a|b) [x]*`)
	b.delay(t, "shipping", "b", 1, "ОШИБКА user_id")
	for search, want := range map[string]int{
		"GRÖßE": 1, "ошибка": 1, "USER_ID": 1, "100%": 1, `c:\D`: 1, "(A|b) [x]*": 1, " ": 2,
		"1%in": 0, "user_i_": 0, ".*": 0, `\w`: 0, "***=a": 0, "(?i)": 0, "attempts by schedule": 0,
	} {
		require.Len(t, b.survey(t, retrying.Filter{Search: search}).Groups, want, search)
	}
	_, err := b.store.Survey(t.Context(), b.Pool, retrying.Filter{Search: "\x00"})
	require.ErrorContains(t, err, "a search is text")
}

func TestSurvey_GivesUp(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.delay(t, "shipping", "m", 1, "order %s")
	b.exec(t, `CREATE OR REPLACE FUNCTION error_cause(errors text[]) RETURNS text LANGUAGE sql AS $$ SELECT '' FROM pg_sleep(3600) $$`)

	_, err := b.store.Survey(t.Context(), b.Pool, retrying.Filter{Search: "order", Timeout: 50 * time.Millisecond})

	require.ErrorIs(t, err, retrying.ErrGaveUp)
}

func TestRunNow_ChangesOnlyDelayedMessagesOfItsGroup(t *testing.T) {
	t.Parallel()

	const changed = `SELECT coalesce(string_agg(coalesce(i.message_text, 'replay'), ' ' ORDER BY i.seq), '')
		FROM inbox_messages AS i JOIN before AS b USING (seq) WHERE i.ready_at IS DISTINCT FROM b.ready_at`
	b := setup(t)
	b.mix(t)
	survey := b.survey(t, retrying.Filter{})
	b.exec(t, `UPDATE inbox_messages SET last_failed_at = clock_timestamp() WHERE message_text = 'm6'; CREATE TABLE before AS TABLE inbox_messages`)

	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT FROM inbox_messages WHERE message_text = 'm7' FOR UPDATE`)
		require.Equal(t, retrying.Result{Ready: 2, Busy: 1, FirstDecision: 1, LastDecision: 2}, b.runLargest(t, survey, ""))
		return err
	}))

	var got string
	require.NoError(t, b.Pool.QueryRow(t.Context(), changed).Scan(&got))
	require.Equal(t, "m1 replay", got)
	require.Equal(t, retrying.Result{Ready: 1, FirstDecision: 3, LastDecision: 3}, b.runLargest(t, survey, ""))
	require.EqualValues(t, 3, b.count(t, `SELECT count(*) FROM decisions WHERE action = 'run_now' AND decided_by = 'ann'`))
	require.Zero(t, b.count(t, `SELECT count(*) FROM inbox_messages WHERE attempts <> 3`))
}

func TestRunNow_KeepsTheSearch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.delay(t, "shipping", "m", 25, "order %s failed")
	survey := b.survey(t, retrying.Filter{Search: "ORDER 2"})

	require.EqualValues(t, 7, survey.Groups[0].Delayed)
	require.Equal(t, retrying.Result{Ready: 7, FirstDecision: 1, LastDecision: 7}, b.runLargest(t, survey, "ORDER 2"))
}

func TestRunNow_ReachesBeyondTheSurvey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	n := services.Size(10_500, 100_000)
	b := setup(t)
	b.delay(t, "shipping", "m", n, "order %s: status 503")
	b.delay(t, "billing", "m", 3, "order %s: status 503")

	began := time.Now()
	survey := b.survey(t, retrying.Filter{})
	t.Log("survey:", time.Since(began))

	require.Equal(t, []bool{true, true, false}, []bool{survey.Partial, survey.Groups[0].Partial, survey.Groups[1].Partial})
	require.Less(t, survey.Groups[0].Count, int64(n))
	began = time.Now()
	require.Empty(t, b.survey(t, retrying.Filter{Search: "no such text"}).Groups)
	t.Log("search:", time.Since(began))
	began = time.Now()
	require.Equal(t, retrying.Result{Ready: int64(n), FirstDecision: 1, LastDecision: int64(n)}, b.runLargest(t, survey, ""))
	t.Log("run now:", time.Since(began))
	require.EqualValues(t, 3, b.count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at > now()`))
}

// Behind a pooler, pgx sends parameters without asking the server for their types.
func TestStore_WithoutPreparedStatements(t *testing.T) {
	t.Parallel()

	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		b := setup(t)
		b.mix(t)
		config := b.Pool.Config().ConnConfig
		config.DefaultQueryExecMode = mode
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)

		survey, err := b.store.Survey(t.Context(), conn, retrying.Filter{Search: ": Status 503", Timeout: time.Hour})
		require.NoError(t, err, mode)
		g := &survey.Groups[0]
		messages, err := b.store.Messages(t.Context(), conn, g, 2)
		require.NoError(t, err, mode)
		result, err := b.store.RunNow(t.Context(), conn, retrying.Selection{ConsumerID: g.ConsumerID, Group: g.ID, At: survey.At}, "ann", nil)

		require.NoError(t, err, mode)
		require.Len(t, messages, 2)
		require.EqualValues(t, 4, result.Ready)
		require.NoError(t, conn.Close(t.Context()))
	}
}
