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
	"github.com/semel-go/semel/jobs"
)

type document struct{ ID, Version int64 }

func (d document) Validate() error {
	if d.ID <= 0 {
		return errors.New("the document has no id")
	}
	return nil
}

var (
	searchJobs = jobs.NewQueue("search", inbox.Config{Ordering: inbox.ViaInbox})
	reindex    = jobs.Define(searchJobs, "index", jobs.Spec[document]{
		ID:  func(d document) string { return fmt.Sprint(d.ID, ":", d.Version) },
		Key: func(d document) string { return fmt.Sprint(d.ID) },
	})
)

func saveDocument(ctx context.Context, tx pgx.Tx, id int64, text string) error {
	d := document{ID: id}
	err := tx.QueryRow(ctx, `UPDATE documents SET text = $2, version = version + 1 WHERE id = $1 RETURNING version`, id, text).Scan(&d.Version)
	if err != nil {
		return err
	}
	_, err = reindex.Add(ctx, tx, d)
	return err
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
	prepared := handler.Prepared(send, note)
	return searchJobs.Consumer(reindex.Handle(func(ctx context.Context, tx pgx.Tx, _ document, msg *handler.Message) error {
		return prepared(ctx, tx, msg)
	}))
}
