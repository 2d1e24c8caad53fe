package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/goal"
)

// The test is serial: a concurrent fork could hold a new script open for writing.
func TestPrintAgainstOld(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "order")
	fake := func(name, reply string) build {
		program := filepath.Join(dir, name)
		script := fmt.Sprintf("#!/bin/sh\nwhile read -r _; do printf %s >>'%s'; echo '%s'; done\n", name, log, reply)
		require.NoError(t, os.WriteFile(program, []byte(script), 0o700))
		return build{name, program}
	}
	var out bytes.Buffer
	b := &bench{stdout: &out, stderr: io.Discard, rounds: 2}

	err := b.printAgainstOld(t.Context(), benchmark{name: "x"}, []build{
		fake("a", `{"Value":90,"Format":"%.0f/s"}`),
		fake("b", `{"Value":100,"Format":"%.0f/s"}`),
		fake("c", `{"Value":45,"Format":"%.0f/s"}`),
	})

	require.NoError(t, err)
	require.Equal(t, "BENCH x.vs_old 0.900 (goal >= 0.97: missed; min 0.900, max 0.900 of 2 pairs; [a 90/s, b 100/s])\n"+
		"BENCH x.vs_old 2.000 (goal >= 0.97: met; min 2.000, max 2.000 of 2 pairs; [a 90/s, c 45/s])\n", out.String())
	order, err := os.ReadFile(log)
	require.NoError(t, err)
	require.Equal(t, "abcbca", string(order))
}

func TestImprovement_InvertsCosts(t *testing.T) {
	t.Parallel()

	require.InDelta(t, 2, improvement(rateFormat, goal.None()).of(10, 5), 0)
	require.InDelta(t, 0.5, improvement("%.1f ms", goal.AtMost(1)).of(10, 5), 0)
	require.InDelta(t, 2, improvement("%.1f", goal.AtLeast(1)).of(10, 5), 0)
}

func TestServeRounds_SkipsTheBaseline(t *testing.T) {
	t.Parallel()

	var calls string
	logged := func(name string) side {
		return side{name, func(context.Context) (float64, error) {
			calls += " " + name
			return 7, nil
		}}
	}
	m := benchmark{measure: func(b *bench, ctx context.Context) (result, error) {
		calls += "setup"
		return b.pairs(ctx, logged("semel"), logged("baseline"))
	}}
	var out bytes.Buffer

	require.NoError(t, (&bench{stdout: &out}).serveRounds(t.Context(), m, strings.NewReader("\n\n")))

	require.Equal(t, "setup semel semel", calls)
	require.Equal(t, 2, strings.Count(out.String(), `"Value":7`))
}
