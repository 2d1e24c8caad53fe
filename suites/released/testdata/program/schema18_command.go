package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os/exec"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// command runs semel, checks its exit status, and returns its output.
// It must be in PATH, because some decisions have no other API.
func command(ctx context.Context, status int, args ...string) []byte {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "semel", args...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	check(cmd.ProcessState.ExitCode() == status, "semel %v ends with %v, want status %d:\n%s%s", args, err, status, output, &stderr)
	return output
}

func decode[T any](output []byte) (value T) {
	must(json.Unmarshal(output, &value))
	return value
}

// listConsumers reads pauses, retirements and losses with the command, because the library has no API for them.
func listConsumers(ctx context.Context, pool *pgxpool.Pool) {
	show("settings", get(dedupstore.New("").LoadSettings(ctx, pool)))
	show("consumers", decode[[]struct {
		Consumer string
		Paused   bool
		PausedAt time.Time `json:"paused_at"`
		PausedBy string    `json:"paused_by"`
		Why      string
	}](command(ctx, 0, "consumer", "list", "-json")))
	show("retirement", decode[struct {
		Retired  bool
		RanUntil time.Time `json:"ran_until"`
	}](command(ctx, 1, "consumer", "retire", "shipping", "-json")))
	show("losses", decode[[]map[string]any](command(ctx, 1, "recover", "-json")))
}
