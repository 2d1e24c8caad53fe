package inbox_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case B2: a dependency that failed for two minutes turned messages into dead letters.
// The default retries last over an hour, also if the error asks for a short pause.
func TestRetry_DefaultsOutlastAnHour(t *testing.T) {
	t.Parallel()

	down := errors.New("connection refused")
	for name, cause := range map[string]error{"Plain": down, "ShortRetryAfter": handler.RetryAfter(time.Millisecond, down)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &lines{}
			b.exec(t, `CREATE FUNCTION skip_pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
				NEW.first_failed_at := NEW.first_failed_at - (NEW.ready_at - now());
				NEW.ready_at := now();
				RETURN NEW; END $$`)
			b.exec(t, `CREATE TRIGGER skip_pause BEFORE INSERT OR UPDATE ON inbox_messages
				FOR EACH ROW WHEN (NEW.lease_owner IS NULL) EXECUTE FUNCTION skip_pause()`)
			in, err := inbox.New(b.Pool, "shipping", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				if msg.ID == "evt_1" {
					return cause
				}
				return nil
			}, inbox.Config{Schema: b.Schema, Logger: slog.New(slog.NewTextHandler(log, nil))})
			require.NoError(t, err)
			_, err = in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)

			works(t, in)
			require.Eventually(t, func() bool {
				_, err := in.Store(t.Context(), message(time.Now().String())) // wakes the worker
				return err == nil && in.Stats().Dead == 1
			}, deadline, tick)

			letter := b.letters(t)[0]
			require.WithinRange(t, letter.LastFailedAt, letter.FirstFailedAt.Add(time.Hour), letter.FirstFailedAt.Add(24*time.Hour))
			require.True(t, log.has("attempt=59 retry_in=", "attempts_left=1 failing_for="))
			require.True(t, log.has(fmt.Sprintf("attempts=60 failing_for=%dh", letter.LastFailedAt.Sub(letter.FirstFailedAt)/time.Hour)))
		})
	}
}

// A Config that was valid with the released defaults (8 attempts, 1 s to 30 s) stays valid.
func TestRetry_PartlyFilledStaysValid(t *testing.T) {
	t.Parallel()

	const day = 24 * time.Hour
	b := setup(t)
	durations := []time.Duration{0, time.Millisecond, 30 * time.Second, time.Minute, 5 * time.Minute, day - time.Minute, 14*day - time.Minute}
	n := len(durations)
	for _, cfg := range []inbox.Config{
		{},
		{Retention: day},
		{Retention: day + 31*time.Second},
		{Retention: day + 5*time.Minute},
		{QuickAttempts: 100},
		{QuickAttempts: math.MaxInt},
		{Retry: inbox.Retry{Attempts: 1}},
	} {
		for i := range n * n * n {
			r := &cfg.Retry
			r.Delay, r.MaxDelay, r.MaxAge = durations[i%n], durations[i/n%n], durations[i/n/n]
			delay, maxDelay, maxAge := cmp.Or(r.Delay, time.Second), cmp.Or(r.MaxDelay, 30*time.Second), cmp.Or(r.MaxAge, day)
			if delay <= maxDelay && maxDelay <= maxAge && maxAge+maxDelay < cmp.Or(cfg.Retention, 14*day) {
				_, err := inbox.New(b.Pool, "shipping", effect, cfg)
				require.NoError(t, err, "%+v", *r)
			}
		}
	}
}

// Case B3: after 12 attempts on a long schedule, one different error exhausted
// the message. Each schedule counts its own attempts and age, also when every
// attempt has a new consumer.
func TestRetryOf_CountsPerSchedule(t *testing.T) {
	t.Parallel()

	notReady, other := errors.New("not ready yet"), errors.New("other")
	after := func(n int, rest ...error) []error { return append(slices.Repeat([]error{notReady}, n), rest...) }
	tests := []struct {
		name     string
		ordering inbox.Ordering
		errs     []error // the last one exhausts the message
		apart    time.Duration
	}{
		{name: "OwnAttempts", errs: after(12, other, other, other), apart: time.Hour},
		{name: "Alternating", ordering: inbox.Strict, errs: after(1, other, notReady, other, notReady, other), apart: time.Hour},
		{name: "LargestAttempts", errs: after(14, other, notReady), apart: time.Hour},
		{name: "OwnAge", errs: after(1, other, other), apart: 30 * time.Hour},
		{name: "LargestAge", errs: after(4, other), apart: 30 * time.Hour},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			cfg := inbox.Config{Ordering: tt.ordering, RetryOf: func(err error) inbox.Retry {
				if errors.Is(err, notReady) {
					return inbox.Retry{Attempts: 16, MaxAge: 100 * time.Hour}
				}
				return inbox.Retry{Attempts: 3}
			}}
			for i, cause := range tt.errs {
				require.Empty(t, b.letters(t), "after %d attempts", i)
				in := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return handler.RetryAfter(time.Hour, cause) }, cfg)
				if i == 0 {
					_, err := in.Process(t.Context(), keyed("evt_1", "a"))
					require.NoError(t, err)
					continue
				}
				records, err := inbox.NewStore(b.Schema).List(t.Context(), b.Pool, inbox.Filter{})
				require.NoError(t, err)
				require.Equal(t, tt.errs[i-1].Error(), records[0].Errors[len(records[0].Errors)-1], "the counts are not listed as an error")
				b.age(t, tt.apart)
				stop := works(t, in)
				require.Eventually(t, func() bool { return len(b.events.kinds(inbox.Settled)) == i+1 }, deadline, tick)
				stop()
			}
			require.Len(t, b.letters(t), 1)
			require.Equal(t, len(tt.errs), b.letters(t)[0].Attempts)
		})
	}
}
