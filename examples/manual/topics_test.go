package manual

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A handler that replaces a loop over several topics switches on the topic.
func TestCheck_SeveralTopics(t *testing.T) {
	t.Parallel()

	db := inboxtest.DatabaseOn(t, services.Postgres(t), `CREATE TABLE entries (cents int)`)
	book := handler.JSON(func(ctx context.Context, tx pgx.Tx, entry struct{ Cents int }, msg *handler.Message) error {
		switch msg.Origin.Topic {
		case "deposits":
		case "withdrawals":
			entry.Cents = -entry.Cents
		default:
			return fmt.Errorf("unknown topic %q", msg.Origin.Topic)
		}
		_, err := tx.Exec(ctx, `INSERT INTO entries VALUES ($1)`, entry.Cents)
		return err
	})

	inboxtest.Check(t, db, book,
		inboxtest.Messages(
			handler.Message{Origin: handler.Origin{Topic: "deposits"}, Payload: []byte(`{"cents": 70}`)},
			handler.Message{Origin: handler.Origin{Topic: "withdrawals"}, Payload: []byte(`{"cents": 20}`)}),
		inboxtest.Effect(`SELECT * FROM entries`))
}
