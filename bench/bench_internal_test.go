package main

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestResult_LineJudgesTheRoundedValue(t *testing.T) {
	t.Parallel()

	r := result{value: 0.7999, digits: 2, details: []string{"5 pairs"}}

	require.Equal(t, "BENCH a.b 0.80 (goal >= 0.8: met; floor >= 0.5: held; 5 pairs)", r.line(new(goal.Summary), "a.b", goal.AtLeast(0.8)))
}

func TestMedian(t *testing.T) {
	t.Parallel()

	require.InDelta(t, 2, median([]float64{9, 1, 2}), 0)
	require.InDelta(t, 2.5, median([]float64{9, 1, 2, 3}), 0)
}

// On a machine that slows down, the ratio within each pair stays the same. The
// sides take turns at running first.
func TestPairs_ComparesWithinAPair(t *testing.T) {
	t.Parallel()

	var order strings.Builder
	pace := 1024.0
	measured := func(name string, factor float64) side {
		return side{name, func(context.Context) (float64, error) {
			order.WriteString(name)
			if order.Len()%2 == 1 { // a new pair
				pace /= 2
			}
			return pace * factor, nil
		}}
	}

	r, err := (&bench{rounds: 3}).pairs(t.Context(), measured("a", 3), measured("b", 2))

	require.NoError(t, err)
	require.InDelta(t, 1.5, r.value, 1e-9)
	require.Equal(t, "abbaab", order.String())
}

func TestCompare_Difference(t *testing.T) {
	t.Parallel()

	number := func(n float64) func(context.Context) (float64, error) {
		return func(context.Context) (float64, error) { return n, nil }
	}

	r, err := (&bench{rounds: 2}).compare(t.Context(), difference("%.1f ms"), side{"a", number(3)}, side{"b", number(1.25)})

	require.NoError(t, err)
	require.Equal(t, "BENCH x 1.75 (goal <= 2: met; min 1.75, max 1.75 of 2 pairs; [a 3.0 ms, b 1.2 ms])", r.line(new(goal.Summary), "x", goal.AtMost(2).WithoutFloor()))
}

// row.bytes depends on ids that are stored unchanged and increase with time.
func TestNewID(t *testing.T) {
	t.Parallel()

	id := newID()
	require.Regexp(t, `^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`, id)
	require.Equal(t, id, dedup.MessageID(id).String())
	require.NotEqual(t, id, newID())
	require.Eventually(t, func() bool { return newID()[:13] > id[:13] }, time.Minute, time.Millisecond)
}

func TestNewMessage_PayloadSize(t *testing.T) {
	t.Parallel()

	require.Len(t, newMessage().Payload, payloadBytes)
	require.Len(t, messageOf(largePayload).Payload, largePayload)
}

// A short run prints one line for each selected benchmark.
func TestRun(t *testing.T) {
	services.Postgres(t)
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^row\.bytes$|^size\.`, "-rounds", "1", "-rows", "2000", "-sized", "2000"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Regexp(t, `(?m)^# PostgreSQL .*fsync=on, synchronous_commit=on`, stdout.String())
	require.Regexp(t, `(?m)^BENCH row\.bytes [0-9]+\.[0-9] \(goal <= 115: .*2000 rows`, stdout.String())
	for _, name := range []string{"event_300", "event_2k", "stored_300", "stored_2k"} {
		require.Regexp(t, `(?m)^BENCH size\.`+name+` [0-9]+ \(no goal; 2000 (events|messages) with (300|2048) bytes`, stdout.String())
	}
	require.Regexp(t, `\n# floors broken: .*\n$`, stdout.String())
	require.Equal(t, 5, strings.Count(stdout.String(), "BENCH "), stdout.String())
}

func TestRun_BadFlags(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		args []string
		want *regexp.Regexp
	}{
		{name: "Pattern", args: []string{"-run", "("}, want: regexp.MustCompile(`read -run: .*missing closing`)},
		{name: "NoRounds", args: []string{"-rounds", "0"}, want: regexp.MustCompile(`-rounds must be at least 1`)},
		{name: "FewEvents", args: []string{"-events", "9999"}, want: regexp.MustCompile(`-letters and -events at least 10000`)},
		{name: "ShortRound", args: []string{"-for", "10ms"}, want: regexp.MustCompile(`-for at least 100ms`)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var out bytes.Buffer
			err := run(t.Context(), tt.args, &out, &out)

			require.Error(t, err)
			require.Regexp(t, tt.want, err.Error())
		})
	}
}
