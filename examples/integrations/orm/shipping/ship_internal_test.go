package shipping

import (
	"testing"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestShip(t *testing.T) {
	t.Setenv("DATABASE_URL", services.Postgres(t))

	db := inboxtest.Database(t, `CREATE TABLE shipments (order_id text)`)
	sqlDB := stdlib.OpenDBFromPool(db.Pool)
	t.Cleanup(func() { _ = sqlDB.Close() })
	inboxtest.Check(t, db, Ship(Shipments{DB: sqlDB}),
		inboxtest.Messages(order{ID: "1"}, order{ID: "2"}),
		inboxtest.Effect(`SELECT * FROM shipments`))
}
