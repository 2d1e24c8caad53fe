package replication_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/schema"
)

func TestMain(m *testing.M) {
	testkit.VerifyTestMain(withTemplates{m})
}

// withTemplates removes the templates after the tests.
type withTemplates struct{ *testing.M }

func (m withTemplates) Run() int {
	defer func() {
		for _, server := range templates.byPrograms {
			_ = server.Close()
		}
	}()
	return m.M.Run()
}

// templates are stopped, migrated servers. A copy is much cheaper than initdb.
var templates = struct {
	sync.Mutex
	byPrograms map[string]*pgserver.Server
}{byPrograms: map[string]*pgserver.Server{}}

func template(ctx context.Context, bin string) (*pgserver.Server, error) {
	templates.Lock()
	defer templates.Unlock()
	if server := templates.byPrograms[bin]; server != nil {
		return server, nil
	}
	server, err := pgserver.Create(ctx, bin, "")
	if err != nil {
		return nil, err
	}
	conn, err := pgx.Connect(ctx, server.URL())
	if err == nil {
		_, err = schema.Up(ctx, conn, schema.Default, 0)
		err = errors.Join(err, conn.Close(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	server.Stop()
	templates.byPrograms[bin] = server
	return server, nil
}
