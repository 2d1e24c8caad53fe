package manual

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func saveDocument(ctx context.Context, tx pgx.Tx, id int64, text string) error {
	var version int64
	err := tx.QueryRow(ctx, `UPDATE documents SET text = $2, version = version + 1 WHERE id = $1 RETURNING version`, id, text).Scan(&version)
	if err != nil {
		return err
	}
	return inbox.NewTimers("", "search").Set(ctx, tx, inbox.Timer{
		ID: fmt.Sprintf("index:%d:%d", id, version), Key: fmt.Append(nil, id), Payload: fmt.Appendf(nil, `{"ID": %d}`, id),
	})
}

// Search returns the consumer of those jobs. A repeated call of index must do no harm.
func Search(pool *pgxpool.Pool, index func(ctx context.Context, id int64, text string) error) semel.Consumer {
	send := func(ctx context.Context, d document, _ *handler.Message) (version int64, err error) {
		var text string
		err = pool.QueryRow(ctx, `SELECT text, version FROM documents WHERE id = $1`, d.ID).Scan(&text, &version)
		if errors.Is(err, pgx.ErrNoRows) { // it was deleted meanwhile
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		return version, index(ctx, d.ID, text)
	}
	note := func(ctx context.Context, tx pgx.Tx, d document, version int64, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `UPDATE documents SET indexed_version = $2 WHERE id = $1`, d.ID, version)
		return err
	}
	return semel.Consumer{Name: "search", Handler: handler.Prepared(send, note), Config: inbox.Config{Ordering: inbox.ViaInbox}}
}

type document struct{ ID int64 }

func (d document) Validate() error {
	if d.ID <= 0 {
		return errors.New("the document has no id")
	}
	return nil
}
