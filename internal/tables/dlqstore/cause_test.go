package dlqstore_test

import (
	"compress/gzip"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// The rate was an average over five minutes, also for a cause that had lasted one.
func TestGroups_RateOfAYoungCause(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name            string
		deaths, seconds int
		older           bool
	}{
		{name: "OneMinute", deaths: 120, seconds: 60},
		{name: "TwentySeconds", deaths: 40, seconds: 20},
		{name: "ThreeMinutesAndIndexed", deaths: 300, seconds: 180},
		{name: "ReturnsAfterADay", deaths: 60, seconds: 60, older: true},
	}
	b := setup(t)
	for _, tt := range tests {
		if tt.older {
			b.die(t, 1, tt.name, "1 day")
		}
		tx, err := b.pool.Begin(t.Context()) // its start fixes the minutes that count
		require.NoError(t, err)
		var now time.Time
		require.NoError(t, tx.QueryRow(t.Context(), `SELECT now()`).Scan(&now))
		_, err = tx.Exec(t.Context(), schema.Qualify(`INSERT INTO semel.dead_letters (consumer_id, message_id, reason, message_type, errors, last_failed_at)
			SELECT semel.consumer_id('shipping'), gen_random_uuid(), 'exhausted', 'order.paid', ARRAY[$1::text], now() - n * $3::int * interval '1 second' / $2::int
			FROM generate_series(1, $2) AS n`, b.schema), tt.name, tt.deaths, tt.seconds)
		require.NoError(t, err)

		groups, err := b.store.Groups(t.Context(), tx, dlq.Filter{})

		require.NoError(t, tx.Rollback(t.Context()))
		require.NoError(t, err)
		age := groups.At.Sub(now) + time.Duration(tt.seconds)*time.Second
		require.InDelta(t, float64(tt.deaths)/age.Minutes(), groups.List[0].PerMinute, 0.1, tt.name)
	}
}

// A failed replay made its group grow again, although no letter was new. The rate counts
// only new letters, and only a group with one in the last minute comes first.
func TestGroups_FailedReplayIsNoGrowth(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 40, "large", "1 day")
	b.die(t, 30, "replayed", "2 minutes")
	b.die(t, 20, "growing", "1 day")
	b.exec(t, `UPDATE semel.dead_letters SET created_at = last_failed_at`)
	b.exec(t, `UPDATE semel.dead_letters SET last_failed_at = now() WHERE id BETWEEN 41 AND 45 OR id > 70`)
	b.die(t, 1, "growing", "1 second")

	for _, place := range []string{"in the changes", "in the index"} {
		var got []string
		for _, g := range b.groups(t, dlq.Filter{}).List {
			got = append(got, fmt.Sprintf("%s %.0f", g.Pattern, g.PerMinute))
		}
		require.Equal(t, []string{"growing 1", "large 0", "replayed 0"}, got, place)
		b.exec(t, `SELECT semel.index_dead_letters(1000, 0)`)
	}
}

func TestGroups_RateOfAFloodCountsAllLetters(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.die(t, 1500, "flood", "2 minutes")
	b.die(t, 1000, "flood", "1 second")

	groups := b.groups(t, dlq.Filter{})

	require.InDelta(t, 2500/groups.At.Sub(b.load(t, 1).LastFailedAt).Minutes(), groups.List[0].PerMinute, 0.1)
}

func TestGroups_OneDeathIsNoFlood(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.die(t, 1, "no carrier", "1 second")

	require.LessOrEqual(t, b.groups(t, dlq.Filter{}).List[0].PerMinute, 1.0)
}

// chainOf returns the errors that the engine stores for a handler that does not return.
func chainOf(handler func()) []string {
	chain := make(chan []string)
	go func() {
		defer func() { chain <- []string{fmt.Sprint("handler panicked: ", recover()), string(debug.Stack())} }()
		handler()
	}()
	return <-chain
}

type parcel struct{ weights []int }

func (p *parcel) weigh(n int) int {
	if n == 1 {
		return p.weights[1]
	}
	return p.weights[n]
}

func (p *parcel) label(n int) int { return p.weights[n] }

func pad(n int) string { return strings.Repeat(" ", n) }

func pack(w *gzip.Writer) { w.Reset(nil) }

// panicOf returns the errors of a panic in a function of another module.
func panicOf(function string) []string {
	return []string{"boom", "goroutine 1 [running]:\npanic({0x1, 0x2})\n\tpanic.go:1\n" + function + "(0x1)\n\tpay.go:1\nmain.main()\n"}
}

func first[T any](list []T) T { return list[0] }

func quit() { runtime.Goexit() }

func repanic(f func()) {
	defer func() { panic(recover()) }()
	f()
}

func TestErrorCause(t *testing.T) {
	t.Parallel()

	const in = "panic in github.com/semel-go/semel/internal/tables/dlqstore_test."
	const outOfRange = ": handler panicked: runtime error: index out of range [*] with length *"
	var none *parcel
	weigh := chainOf(func() { new(parcel).weigh(1) })
	tests := []struct {
		name  string
		chain []string
		want  string
	}{
		{"NoErrors", nil, ""},
		{"NoPanic", []string{"order 7: status 503", "status 503"}, "order *: status 503"},
		{"RuntimeError", weigh, in + "(*parcel).weigh" + outOfRange},
		{"OtherLine", chainOf(func() { new(parcel).weigh(2) }), in + "(*parcel).weigh" + outOfRange},
		{"OtherFunction", chainOf(func() { new(parcel).label(1) }), in + "(*parcel).label" + outOfRange},
		{"NilPointer", chainOf(func() { none.label(1) }), in + "(*parcel).label: handler panicked: runtime error: invalid memory address or nil pointer dereference"},
		{"Generic", chainOf(func() { first([]int{}) }), in + "first[...]" + outOfRange},
		{"InStandardLibrary", chainOf(func() { t.Log(pad(-1)) }), in + "pad: handler panicked: strings: negative Repeat count"},
		{"InRarePartOfStandardLibrary", chainOf(func() { pack(nil) }), in + "pack: handler panicked: runtime error: invalid memory address or nil pointer dereference"},
		{"ModuleWithoutDot", panicOf("shop/pay.Charge"), "panic in shop/pay.Charge: boom"},
		{"ModuleNamedLikeStandardDirectory", panicOf("database/pay.Charge"), "panic in database/pay.Charge: boom"},
		{"DomainNamedLikeStandardPackage", panicOf("crypto.example/pay.Charge"), "panic in crypto.example/pay.Charge: boom"},
		{"RaisedAgain", chainOf(func() { repanic(func() { new(parcel).label(1) }) }), in + "(*parcel).label" + outOfRange},
		{"Wrapped", append([]string{"order 7 failed"}, weigh...), in + "(*parcel).weigh: order * failed"},
		{"StackInTheText", []string{strings.Join(weigh, "\n")}, in + "(*parcel).weigh" + outOfRange},
		{"Goexit", chainOf(quit), in + "quit: handler panicked: <nil>"},
		{"CutStack", []string{"boom", "goroutine 1 [running]:\npanic("}, "boom"},
	}
	b := setup(t)
	for _, tt := range tests {
		var got string
		require.NoError(t, b.pool.QueryRow(t.Context(), schema.Qualify(`SELECT semel.error_cause($1)`, b.schema), tt.chain).Scan(&got))
		require.Equal(t, tt.want, got, tt.name)
	}
}

// Panics with one text were one group, wherever they happened. The migration also splits the stored groups.
func TestGroups_PanicsFromBeforeTheMigration(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const before = 17
	b := setup(t)
	_, err := schema.Down(t.Context(), b.pool, b.schema, before)
	require.NoError(t, err)
	b.die(t, 1, "order %s: status 503", "1 hour")
	panicIn := func(handler func(), n int) {
		b.exec(t, `INSERT INTO semel.dead_letters (consumer_id, message_id, reason, errors)
			SELECT 1, gen_random_uuid(), 'exhausted', $1 FROM generate_series(1, $2::int)`, chainOf(handler), n)
	}
	panicIn(func() { new(parcel).weigh(1) }, 2000)
	panicIn(func() { new(parcel).label(1) }, 200)
	require.EqualValues(t, 2, b.number(t, `SELECT count(*) FROM semel.dead_letter_groups`))

	_, err = schema.Up(t.Context(), b.pool, b.schema, schema.Version)
	require.NoError(t, err)
	panicIn(func() { new(parcel).weigh(2) }, 1)

	require.True(t, b.groups(t, dlq.Filter{}).Incomplete)
	require.NoError(t, b.store.CatchUp(t.Context(), b.pool, nil))
	groups := b.groups(t, dlq.Filter{}).List
	require.Len(t, groups, 3)
	require.Equal(t, []int64{2001, 200, 1}, []int64{groups[0].Count, groups[1].Count, groups[2].Count})
	require.Contains(t, groups[1].Pattern, "(*parcel).label")
	require.Equal(t, "81f46ca55298", groups[2].ID, "other groups keep their ids")
}
