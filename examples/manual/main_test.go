package manual_test

import (
	"context"
	"log"
	"testing"

	"github.com/semel-go/semel/examples/internal/programtest"
)

// TestMain starts an embedded PostgreSQL unless SEMEL_TEST_DATABASE_URL is set.
func TestMain(m *testing.M) {
	server, err := programtest.OpenServer(context.Background(), func(string) {})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	m.Run()
}
