package dlqstore_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/letterindex"
	"github.com/semel-go/semel/schema"
)

// die adds n open letters of consumer shipping. In the error, %s is the number of the letter.
func (b *testBundle) die(t *testing.T, n int, errorFormat, ago string) {
	t.Helper()
	b.exec(t, `INSERT INTO semel.consumers (id, name) VALUES (semel.consumer_id('shipping'), 'shipping') ON CONFLICT DO NOTHING`)
	b.exec(t, `INSERT INTO semel.dead_letters (consumer_id, message_id, reason, message_type, errors, attempts, key,
			origin_topic, origin_partition, origin_position, first_failed_at, last_failed_at)
		SELECT semel.consumer_id('shipping'), gen_random_uuid(), 'exhausted', 'order.paid', ARRAY[format($2, n)], 7 + n % 2, int4send(n),
			'payments', n % 3, n::text, now() - $3::text::interval - interval '1 hour', now() - $3::text::interval
		FROM generate_series(1, $1::int) AS n`, n, errorFormat, ago)
}

func (b *testBundle) groups(t *testing.T, f dlq.Filter) dlqstore.Groups {
	t.Helper()
	groups, err := b.store.Groups(t.Context(), b.pool, f)
	require.NoError(t, err)
	return groups
}

func TestErrorPattern(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for text, want := range map[string]string{
		``: ``,
		`order-4711: no stock for sku 88, 12.50 EUR`:                    `*: no stock for sku * EUR`,
		`user 0191e2a0-0000-7abc-8000-0123456789ab is locked`:           `user * is locked`,
		`charge ch_NffrFeUfNVHib and evt_7Yq01c of ann.b+x@example.com`: `charge * and * of *`,
		`expired at 2026-03-01T12:00:07.5+01:00 after 1m30.5s`:          `expired at * after *`,
		`took 12µs on Fri Dec 25 18:15:30 UTC 2026`:                     `took * on * UTC *`,
		`dial tcp 10.0.3.17:5432: connect: connection refused`:          `dial tcp *: connect: connection refused`,
		`read tcp [fe80::a:b]:51234: i/o timeout`:                       `read tcp *: i/o timeout`,
		`Get "https://pay.example/orders/17?name=ann": status 503`:      `Get "https://pay.example/orders/*": status 503`,
		`401 Unauthorized: key 17 expired`:                              `401 Unauthorized: key * expired`,
		`{"status":429,"retry":17} from HTTP/1.1 502`:                   `{"status":429,"retry":*} from HTTP/1.1 502`,
		`status 50312 of order 503`:                                     `status * of order *`,
		`null value in column "line2" (SQLSTATE 23502)`:                 `null value in column "line2" (SQLSTATE 23502)`,
		`deadlock detected (SQLSTATE 40P01)`:                            `deadlock detected (SQLSTATE 40P01)`,
		`cannot unmarshal number 1.5 into type int64`:                   `cannot unmarshal number * into type int64`,
		`注文 17 がありません`:                                                  `注文 * がありません`,
	} {
		var got string
		require.NoError(t, b.pool.QueryRow(t.Context(), schema.Qualify(`SELECT semel.error_pattern($1)`, b.schema), text).Scan(&got))
		require.Equal(t, want, got)
	}
}

func TestGroups_OldestLetterDiedLast(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 200, "order %s: status 503", "3 hours")
	b.exec(t, `UPDATE semel.dead_letters SET owner = 'ann', first_failed_at = now() - interval '1 day', last_failed_at = now() WHERE id = 1`)
	oldest := b.load(t, 1)

	for _, place := range []string{"in the changes", "in the index"} {
		g := b.groups(t, dlq.Filter{}).List[0]
		require.Equal(t, []any{"ann", oldest.FirstFailedAt, oldest.LastFailedAt}, []any{g.Owner, g.First, g.Last}, place)
		b.exec(t, `SELECT semel.index_dead_letters(1000, 0)`)
	}
}

// A try replays the oldest letters. That moved the start of their cause forward.
func TestGroups_FirstOutlastsATry(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, ago := range []string{"9 days", "5 hours", "4 hours", "2 hours"} { // each first failed an hour earlier
		b.die(t, 1, "order %s", ago)
	}
	group := b.groups(t, dlq.Filter{}).List[0].ID
	for letter, ago := range []string{"8 days", "4 hours", "1 hour"} {
		b.exec(t, `WITH job AS (
				INSERT INTO semel.dead_letter_jobs (action, state, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying, created_at)
				VALUES ('replay', 'done', jsonb_build_object('Group', $1::text), '', int4send($2), '', '', 1, 1, 0, '1 s', false, now() - $3::text::interval)
				RETURNING id
			), item AS (INSERT INTO semel.dead_letter_job_items (job_id, letter_id) SELECT id, $2 FROM job)
			UPDATE semel.dead_letters SET state = 'resolved', resolved_at = now() WHERE id = $2`, group, letter+1, ago)
	}

	require.Equal(t, b.load(t, 2).FirstFailedAt, b.groups(t, dlq.Filter{}).List[0].First, "letter 1 belongs to an earlier incident")
}

func TestGroups(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 200, "order %s: status 503", "3 hours") // these reach the index, the others stay in the changes
	b.die(t, 3, "order %s: status 503", "2 hours")
	b.die(t, 5, "order %s: status 401", "2 hours")
	b.die(t, 2, "no carrier for %s", "1 second")
	b.exec(t, `UPDATE semel.dead_letters SET state = 'replaying' WHERE id IN (1, 203)`)
	b.exec(t, `UPDATE semel.dead_letters SET owner = 'ann' WHERE id IN (2, 204)`)

	all := b.groups(t, dlq.Filter{})

	require.Equal(t, []int64{3, 208}, []int64{all.Total, all.Letters})
	require.False(t, all.Incomplete)
	growing, large, small := all.List[0], all.List[1], all.List[2]
	require.Equal(t, dlqstore.Group{
		ID: "81f46ca55298", Consumer: "shipping", ConsumerID: 855548666, Reason: dlq.Exhausted, Type: "order.paid", Pattern: "order *: status 503",
		Count: 201, First: b.load(t, 2).FirstFailedAt, Last: b.load(t, 202).LastFailedAt, Owner: "ann",
		SampleID: 202, SampleErrors: []string{"order 2: status 503"},
	}, large)
	require.Equal(t, "no carrier for *", growing.Pattern)
	require.Positive(t, growing.PerMinute)
	require.Equal(t, "order *: status 401", small.Pattern)

	require.Equal(t, []dlqstore.Group{small}, b.groups(t, dlq.Filter{Group: small.ID}).List)
	require.EqualValues(t, 2, b.groups(t, dlq.Filter{Owner: "ann"}).Letters)
	require.Empty(t, b.groups(t, dlq.Filter{Consumer: "other"}).List)
	page := b.groups(t, dlq.Filter{Limit: 1})
	require.Equal(t, []int64{1, 3, 208}, []int64{int64(len(page.List)), page.Total, page.Letters})

	for id, want := range map[int64]string{1: "", 2: large.ID, 204: small.ID} {
		group, err := b.store.GroupOf(t.Context(), b.pool, id)
		require.NoError(t, err)
		require.Equal(t, want, group)
	}
	_, err := b.store.GroupOf(t.Context(), b.pool, 999)
	require.ErrorIs(t, err, dlq.ErrNotFound)

	deaths, err := b.store.Deaths(t.Context(), b.pool, all.At.Add(-4*time.Hour), large.ID, small.ID)
	require.NoError(t, err)
	require.Equal(t, map[string][]dlqstore.Minute{
		large.ID: {{At: b.load(t, 2).LastFailedAt.Truncate(time.Minute), Count: 199}, {At: large.Last.Truncate(time.Minute), Count: 2}},
		small.ID: {{At: small.Last.Truncate(time.Minute), Count: 5}},
	}, deaths)
	deaths, err = b.store.Deaths(t.Context(), b.pool, all.At.Add(-time.Hour), large.ID)
	require.NoError(t, err)
	require.Empty(t, deaths)
}

func TestList_OfAGroup(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 2, "other", "1 hour")
	b.die(t, 200, "order %s", "1 hour")
	b.die(t, 2, "order %s", "1 hour")
	b.exec(t, `UPDATE semel.dead_letters SET state = 'replaying' WHERE id IN (4, 202)`)
	group := b.groups(t, dlq.Filter{}).List[0].ID

	for _, tt := range []struct {
		filter dlq.Filter
		want   []int64
	}{
		{dlq.Filter{Group: group, Limit: 3}, []int64{204, 203, 201}},
		{dlq.Filter{Group: group, Before: 6}, []int64{5, 3}},
		{dlq.Filter{Group: group, OldestFirst: true, Limit: 2}, []int64{3, 5}},
		{dlq.Filter{Group: group, OldestFirst: true, After: 200}, []int64{201, 203, 204}},
		{dlq.Filter{State: dlq.Open, OldestFirst: true, After: 1, Limit: 3}, []int64{2, 3, 5}},
		{dlq.Filter{Group: group, State: dlq.Replaying}, nil},
	} {
		letters, err := b.store.List(t.Context(), b.pool, tt.filter)
		require.NoError(t, err)
		require.True(t, slices.EqualFunc(letters, tt.want, func(l dlq.Letter, id int64) bool { return l.ID == id }), "%+v: %v", tt.filter, letters)
	}
	for _, bad := range []string{"abc", "00000000000g", "+00000000001", "0000000000001"} {
		_, err := b.store.List(t.Context(), b.pool, dlq.Filter{Group: bad})
		require.ErrorIs(t, err, letterindex.ErrBadGroup)
	}
}

func TestFacts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 1200, "order %s", "1 hour")
	b.die(t, 1, "other", "1 hour")
	b.exec(t, `INSERT INTO semel.inbox_messages (consumer_id, message_id, key_hash, dead_letter_id, parked_at)
		SELECT 1, gen_random_uuid(), key, letter, CASE WHEN letter IS NOT NULL THEN now() END
		FROM (VALUES (1, 1), (1, NULL), (1, NULL), (2, 2), (3, 3), (3, NULL), (4, 1201), (4, NULL)) AS m (key, letter)`)

	facts, err := b.store.Facts(t.Context(), b.pool, b.groups(t, dlq.Filter{}).List[0].ID)

	require.NoError(t, err)
	require.Equal(t, dlqstore.Facts{Examined: 1000, Topics: []string{"payments"}, Partitions: 3, Keys: 1000, MinAttempts: 7, MaxAttempts: 8, Behind: 3}, facts)
	behind, err := b.store.Behind(t.Context(), b.pool, 1, 2, 3, 4)
	require.NoError(t, err)
	require.Equal(t, map[int64]int64{1: 2, 3: 1}, behind)
}

// The index cannot apply a search or a page. Counts that ignored one would look like its result.
func TestGroups_RefusesASearchOrAPage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, f := range []dlq.Filter{{Key: "cus_1"}, {Since: time.Now()}, {Until: time.Now()}, {Before: 7}, {After: 7}, {OldestFirst: true}} {
		_, err := b.store.Groups(t.Context(), b.pool, f)

		require.ErrorContains(t, err, "the filter cannot have", "%+v", f)
	}
}
