package adopting_test

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"testing"

	"github.com/semel-go/semel/examples/internal/programtest"
)

// TestMain starts an embedded PostgreSQL unless SEMEL_TEST_DATABASE_URL is set.
func TestMain(m *testing.M) {
	replicaRole.Main(runReplica)
	server, err := programtest.OpenServer(context.Background(), func(string) {})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, nil)))
	log.SetOutput(io.Discard) // the plain loop logs each refusal
	m.Run()
}
