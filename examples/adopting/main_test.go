package adopting_test

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"testing"

	"github.com/semel-go/semel/examples/internal/database"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// TestMain starts an embedded PostgreSQL unless DATABASE_URL is set.
func TestMain(m *testing.M) {
	if os.Getenv(replicaVariable) != "" {
		child.Main(runReplica)
	}
	server, err := database.Open(context.Background(), func(string) {})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	if err := os.Setenv(services.PostgresVariable, server.URL); err != nil {
		log.Panic(err)
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, nil)))
	log.SetOutput(io.Discard) // the plain loop logs each refusal
	m.Run()
}
