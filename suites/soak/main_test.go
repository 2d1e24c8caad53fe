package main_test

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// The program rejects invalid usage before it starts any work.
func TestProgram_Refuses(t *testing.T) {
	t.Parallel()

	binary := build(t, "")
	serviceEnv := []string{"SEMEL_TEST_DATABASE_URL=postgres://127.0.0.1:1/", "SEMEL_TEST_KAFKA_BROKERS=127.0.0.1:1", "SEMEL_TEST_AMQP_URL=amqp://127.0.0.1:1/"}
	tests := []struct {
		name string
		args []string
		env  []string
		want []string
	}{
		{name: "Flag", args: []string{"-nope"}, env: serviceEnv, want: []string{"-nope", "-rate"}},
		{name: "Argument", args: []string{"1h"}, env: serviceEnv, want: []string{`"1h" is not a flag`}},
		{name: "TooShort", args: []string{"-for", "1s"}, env: serviceEnv, want: []string{"-for is 1s: it must be at least 5s"}},
		{name: "Rate", args: []string{"-rate", "0"}, env: serviceEnv, want: []string{"-rate is 0: it must be from 20 to 10000"}},
		{name: "Mutant", args: []string{"-mutant", "weed"}, env: serviceEnv, want: []string{`-mutant is "weed"`, `"leak-connection"`}},
		{name: "Disturb", args: []string{"-disturb", "cut,nap"}, env: serviceEnv, want: []string{`-disturb: unknown name "nap"`, "freeze,restart"}},
		{name: "NoServices", want: []string{"SEMEL_TEST_DATABASE_URL is not set", "SEMEL_TEST_KAFKA_BROKERS is not set", "SEMEL_TEST_AMQP_URL is not set"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var stdout, stderr bytes.Buffer
			cmd := exec.CommandContext(t.Context(), binary, tt.args...)
			cmd.Stdout, cmd.Stderr = &stdout, &stderr
			cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, tt.env...)

			err := cmd.Run()

			var exit *exec.ExitError
			require.ErrorAs(t, err, &exit)
			require.Equal(t, 2, exit.ExitCode())
			require.Empty(t, stdout.String())
			for _, text := range tt.want {
				require.Contains(t, stderr.String(), text)
			}
		})
	}
}
