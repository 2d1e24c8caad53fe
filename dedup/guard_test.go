package dedup_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// guardBundle runs guarded handlers and records the versions that ran.
type guardBundle struct {
	*pgtest.DB
	store dedup.Store
}

func setupGuard(t *testing.T) *guardBundle {
	t.Helper()
	db := pgtest.New(t)
	b := &guardBundle{DB: db, store: dedup.NewStore(db.Schema)}
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE ran (n bigint GENERATED ALWAYS AS IDENTITY, key text NOT NULL, version bigint NOT NULL)`)
	require.NoError(t, err)
	return b
}

// recordRun is a handler that records the key and version of each message.
func recordRun(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO ran (key, version) VALUES ($1, $2)`, string(msg.Key), msg.Version)
	return err
}

// handle runs h for msg in a transaction, as the engine does.
func (b *guardBundle) handle(ctx context.Context, h handler.Func, consumer string, msg *handler.Message, replay bool) (handler.Outcome, error) {
	cause := &handler.Cause{Consumer: consumer, Message: msg, Attempt: 1, Replay: replay}
	err := pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error { return h(handler.WithCause(ctx, cause), tx, msg) })
	return cause.Outcome(), err
}

// requireOutcome handles a version of order 1 and checks the outcome.
func (b *guardBundle) requireOutcome(t *testing.T, h handler.Func, version int64, want handler.Outcome) {
	t.Helper()
	outcome, err := b.handle(t.Context(), h, "shipping", order("1", version), false)
	require.NoError(t, err)
	require.Equal(t, want, outcome, "version %d", version)
}

func (b *guardBundle) ran(t *testing.T) (versions []int64) {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `SELECT version FROM ran ORDER BY n`)
	require.NoError(t, err)
	versions, err = pgx.CollectRows(rows, pgx.RowTo[int64])
	require.NoError(t, err)
	return versions
}

// entity returns the record of order 1 for consumer shipping.
func (b *guardBundle) entity(t *testing.T) dedup.EntityVersion {
	t.Helper()
	v, err := b.store.Version(t.Context(), b.Pool, "shipping", "", []byte("1"))
	require.NoError(t, err)
	return v
}

func order(key string, version int64) *handler.Message {
	return &handler.Message{ID: "evt_1", Type: "order.updated", Key: []byte(key), Version: version, Payload: []byte("{}")}
}

func TestVersionGuard(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true})(recordRun)
	for _, tt := range []struct {
		consumer, key string
		version       int64
		want          handler.Outcome
	}{
		{"shipping", "1", 5, handler.Processed},
		{"shipping", "1", 5, handler.Processed}, // an equal version runs
		{"shipping", "1", 4, handler.Superseded},
		{"shipping", "1", 9, handler.Processed},
		{"shipping", "1", 5, handler.Superseded},
		{"shipping", "2", 4, handler.Processed},             // another entity
		{"invoicing", "1", 3, handler.Processed},            // another consumer
		{"shipping", "1", 0, handler.Processed},             // no version
		{"shipping", "", 1, handler.Processed},              // no entity
		{"shipping", "1", -3, handler.Superseded},           // negative versions are valid
		{"shipping", "1", math.MaxInt64, handler.Processed}, // extreme versions are valid
		{"shipping", "3", math.MinInt64, handler.Processed},
		{"shipping", "3", math.MaxInt64, handler.Processed},
		{"shipping", "3", math.MinInt64, handler.Superseded},
	} {
		outcome, err := b.handle(t.Context(), h, tt.consumer, order(tt.key, tt.version), false)
		require.NoError(t, err)
		require.Equal(t, tt.want, outcome, "%+v", tt)
	}
	require.Equal(t, []int64{5, 5, 9, 4, 3, 0, 1, math.MaxInt64, math.MinInt64, math.MaxInt64}, b.ran(t))

	v := b.entity(t)
	require.Equal(t, dedup.MessageID("evt_1"), v.MessageID)
	require.Equal(t, "1", string(v.Entity))
	require.WithinDuration(t, time.Now(), v.UpdatedAt, time.Hour)
	require.Zero(t, v.Gaps, "CountGaps is off")
	_, err := b.store.Version(t.Context(), b.Pool, "shipping", "", []byte("unknown"))
	require.ErrorIs(t, err, dedup.ErrNoVersion)
}

// A failed handler rolls its version back, so the same or an older version can
// still run.
func TestVersionGuard_FailedHandler(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	broken := errors.New("broken")
	fails := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(func(context.Context, pgx.Tx, *handler.Message) error { return broken })
	_, err := b.handle(t.Context(), fails, "shipping", order("1", 7), false)
	require.ErrorIs(t, err, broken)

	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
	b.requireOutcome(t, h, 3, handler.Processed)
	b.requireOutcome(t, h, 7, handler.Processed)
}

func TestVersionGuard_ByTime(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Version: dedup.ByTime, Optional: true})(recordRun)
	at := time.Date(2026, 3, 1, 12, 0, 0, 2000, time.UTC)
	for _, tt := range []struct {
		at   time.Time
		want handler.Outcome
	}{
		{at, handler.Processed},
		{at.Add(-time.Microsecond), handler.Superseded},
		{at.In(time.FixedZone("", 3600)), handler.Processed},
		{at.Add(time.Microsecond), handler.Processed},
		{at, handler.Superseded},
		{time.Date(1969, 1, 1, 0, 0, 0, 0, time.UTC), handler.Superseded},
		{time.Time{}, handler.Processed}, // no time, so no version
	} {
		msg := order("1", 1)
		msg.OccurredAt = tt.at
		outcome, err := b.handle(t.Context(), h, "shipping", msg, false)
		require.NoError(t, err)
		require.Equal(t, tt.want, outcome, "%s", tt.at)
	}
}

// Two kinds of entities may have the same keys.
func TestVersionGuard_Kind(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	orders := b.store.VersionGuard(dedup.GuardConfig{Kind: "order"})(recordRun)
	customers := b.store.VersionGuard(dedup.GuardConfig{
		Kind: "customer", Entity: func(msg *handler.Message) []byte { return msg.Headers[0].Value },
	})(recordRun)
	msg := order("another", 2)
	msg.Headers = handler.Headers{{Name: "customer", Value: []byte("1")}}

	b.requireOutcome(t, orders, 9, handler.Processed)
	outcome, err := b.handle(t.Context(), customers, "shipping", msg, false)

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	v, err := b.store.Version(t.Context(), b.Pool, "shipping", "customer", []byte("1"))
	require.NoError(t, err)
	require.EqualValues(t, 2, v.Version)
	require.Equal(t, "customer", v.Kind)
}

// Two routes without a Kind would share their versions, so order 7 would supersede customer 7.
// The refusal first names the constant that keeps the versions of a guard that has already run.
func TestVersionGuard_RequiresKind(t *testing.T) {
	t.Parallel()

	defer func() { require.Regexp(t, `has already run.*dedup\.OneKind.*"order"`, recover()) }()

	dedup.VersionGuard(dedup.GuardConfig{Version: dedup.ByTime})
}

// Release schema29b has stored a version through a guard without a Kind. With OneKind, the guard obeys
// that row, and writes to it, so that old processes see its versions too. Any other Kind starts anew.
func TestVersionGuard_OneKindKeepsReleasedRows(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	_, err := b.Pool.Exec(t.Context(), `
		INSERT INTO key_versions (version, known_from, gaps, message_id, key_id, consumer_id, kind, key)
		VALUES (2, 1, 0, '6d9430e1-849a-82da-b605-f467609b57fa', '106ce137-15dc-8022-b417-3250378151f4', -1261272509, '', 'versioned')`)
	require.NoError(t, err)
	outcomeOf := func(kind, key string, version int64) handler.Outcome {
		outcome, err := b.handle(t.Context(), b.store.VersionGuard(dedup.GuardConfig{Kind: kind})(recordRun), "ledger", order(key, version), false)
		require.NoError(t, err)
		return outcome
	}

	require.Equal(t, handler.Superseded, outcomeOf(dedup.OneKind, "versioned", 1))
	require.Equal(t, handler.Processed, outcomeOf(dedup.OneKind, "versioned", 3))
	require.Equal(t, handler.Processed, outcomeOf(dedup.OneKind, "new", 7))

	var rows []string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT array_agg(kind || ':' || version ORDER BY version) FROM key_versions`).Scan(&rows))
	require.Equal(t, []string{":3", ":7"}, rows)
	for _, kind := range []string{dedup.OneKind, ""} {
		v, err := b.store.Version(t.Context(), b.Pool, "ledger", kind, []byte("versioned"))
		require.NoError(t, err)
		require.EqualValues(t, 3, v.Version)
	}
	require.Equal(t, handler.Processed, outcomeOf("order", "versioned", 1))
}

// A provider's events carry no version, so the guard cannot tell that the older one comes last.
// They fail as an ordinary attempt, which a corrected deploy heals. Messages without a state pass.
func TestVersionGuard_Unversioned(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	guarded := b.store.VersionGuard(dedup.GuardConfig{Kind: "order"})(recordRun)
	optional := b.store.VersionGuard(dedup.GuardConfig{Kind: "order", Optional: true})(recordRun)
	key, state := []byte("1"), []byte(`{"status":"active"}`)
	for _, tt := range []struct {
		msg     handler.Message
		refusal string
	}{
		{msg: handler.Message{Key: key, Payload: state}, refusal: "GuardConfig.Version"},
		{msg: handler.Message{Key: key, Payload: []byte{}}, refusal: "GuardConfig.Version"},
		{msg: handler.Message{Version: 1, Payload: state}, refusal: "GuardConfig.Entity"},
		{msg: handler.Message{Key: key, Version: 1, Payload: state}},
		{msg: handler.Message{Key: key, Payload: state, Origin: handler.Origin{Transport: producers.Timer}}},
		{msg: handler.Message{Key: key, Payload: []byte(`{"object":"v2.core.event"}`)}},
		{msg: handler.Message{Key: key}}, // a tombstone
	} {
		tt.msg.ID = "evt_1"
		outcome, err := b.handle(t.Context(), guarded, "shipping", &tt.msg, false)
		if tt.refusal != "" {
			require.ErrorIs(t, err, dedup.ErrUnversioned)
			require.ErrorContains(t, err, tt.refusal)
			require.ErrorContains(t, err, "Optional")
			require.False(t, handler.IsPermanent(err))
			outcome, err = b.handle(t.Context(), optional, "shipping", &tt.msg, false)
		}
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome, "%+v", tt.msg)
	}
	b.requireOutcome(t, optional, 5, handler.Processed)
	b.requireOutcome(t, optional, 4, handler.Superseded)
}

// Without a Cause, the guard does not know the consumer.
func TestVersionGuard_NoCause(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
	err := pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error { return h(t.Context(), tx, order("1", 1)) })
	require.ErrorContains(t, err, "handler.WithCause")
}

func TestVersionGuard_ImpossibleConfig(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { dedup.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Hold: -1}) })
	require.Panics(t, func() { dedup.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, First: -1}) })
}

// A producer counts from 0, and its first event is retried after version 1.
// A version that a header states as 0 is superseded, and an optional guard runs a message without a version.
func TestVersionGuard_VersionZero(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true})(recordRun)
	handle := func(version string) handler.Outcome {
		msg := order("1", 0)
		msg.Headers = handler.Headers{{Name: handler.HeaderVersion, Value: []byte(version)}}
		msg.ReadHeaders()
		outcome, err := b.handle(t.Context(), h, "shipping", msg, false)
		require.NoError(t, err)
		return outcome
	}
	require.Equal(t, handler.Processed, handle("0"))
	require.Equal(t, handler.Processed, handle("1"))

	for _, zero := range []string{"0", "000", "\x00", "\x00\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00\x00"} {
		require.Equal(t, handler.Superseded, handle(zero), "%q", zero)
	}
	for _, none := range []string{"", "null", "v0"} {
		require.Equal(t, handler.Processed, handle(none), "%q", none)
	}
	require.EqualValues(t, 1, b.entity(t).Version)
}

// A producer writes the header occurred-at as a Unix time, or in another common form.
// Every form gives the version that RFC 3339 gives, so stored versions stay comparable.
func TestByTime_Forms(t *testing.T) {
	t.Parallel()

	const second, half = 1_700_000_000_000_000, 1_700_000_000_500_000
	for text, want := range map[string]int64{
		"2023-11-14T22:13:20.5Z": half, "1700000000": second, "1700000000.5": half, "1700000000500": half,
		"1700000000500.0": half, "1700000000500000": half, "1700000000500000000": half,
		"2023-11-14T23:13:20.500+0100": half, "2023-11-14 23:13:20.5+01": half, "2023-11-14t22:13:20z": second,
		"2023-11-14T22:13:20.5": half, "2023-11-14 22:13:20 UTC": second, "2023-11-14 23:13:20 +0100": second,
		"2023-11-14T23:13:20+01:00[Europe/Paris]": second, "Tue, 14 Nov 2023 22:13:20 GMT": second,
		"7": 0, "20231114221320": 0, "-700000000": 0, "0000000000": 0, "9999999999999999999": 0, "1700000000.x": 0, "soon": 0,
	} {
		msg := &handler.Message{Headers: handler.Headers{{Name: handler.HeaderOccurredAt, Value: []byte(text)}}}
		msg.ReadHeaders()

		version, ok := dedup.ByTime(msg)

		require.Equal(t, want != 0, ok, text)
		if ok {
			require.Equal(t, want, version, text)
		}
	}
}

// A webhook handler reads a body that begins with a byte order mark, and the payload keeps that mark.
func TestByTime_ThinEvent(t *testing.T) {
	t.Parallel()

	for payload, thin := range map[string]bool{
		`{"object":"v2.core.event"}`:                       true,
		"\ufeff{\r\n  \"object\" : \"v2.core.event\"\r\n}": true,
		`{"data":{"object":"v2.core.event"}}`:              false,
	} {
		_, versioned := dedup.ByTime(&handler.Message{OccurredAt: time.Unix(1_700_000_000, 0), Payload: []byte(payload)})

		require.Equal(t, !thin, versioned, payload)
	}
}

// A producer writes the time of a CloudEvent without a zone, or as a Unix time.
// The event still has a version, in each mode and with each prefix of its headers.
func TestByTime_CloudEvents(t *testing.T) {
	t.Parallel()

	for _, text := range []string{"2023-11-14T22:13:20.5", "1700000000500"} {
		msgs := map[string]*handler.Message{"structured": {
			ContentType: "application/cloudevents+json",
			Payload:     []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","time":"` + text + `"}`),
		}}
		for _, prefix := range []string{"ce_", "cloudEvents_", "cloudEvents:"} {
			msgs[prefix] = &handler.Message{Headers: handler.Headers{{Name: prefix + "time", Value: []byte(text)}}}
		}
		for name, msg := range msgs {
			msg.ReadHeaders()

			version, ok := dedup.ByTime(msg)

			require.True(t, ok, "%s %s", name, text)
			require.EqualValues(t, 1_700_000_000_500_000, version)
		}
	}
}

// A renewal has the key of its customer. A newer event of that customer superseded it.
func TestVersionGuard_KeyOfATimerIsNoEntity(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
	renewal := order("1", 4)
	renewal.Origin.Transport = producers.Timer

	for _, msg := range []*handler.Message{order("1", 5), renewal} {
		outcome, err := b.handle(t.Context(), h, "shipping", msg, false)
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
}

// A transaction of sqltx.Run or of an idempotency handler has a Cause without a message. The guard panicked there.
func TestVersionGuard_CauseWithoutMessage(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)

	err := h(handler.WithCause(t.Context(), &handler.Cause{}), nil, order("1", 1))

	require.ErrorContains(t, err, "outside an inbox, use handler.WithCause")
}
