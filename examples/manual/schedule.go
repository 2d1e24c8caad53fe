package manual

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Payouts returns a consumer that runs each night at 02:00.
func Payouts(zone *time.Location) semel.Consumer {
	return semel.Consumer{Name: "payouts", Schedule: semel.Daily(2, 0, zone), Handler: handler.JSON(startPayouts)}
}

var transfers = inbox.NewTimers("", "transfers") // that consumer calls the bank

// startPayouts sets one job for each unpaid row. The id of a row is a random UUID.
func startPayouts(ctx context.Context, tx pgx.Tx, period semel.Period, _ *handler.Message) error {
	rows, err := tx.Query(ctx, `
		UPDATE earnings SET state = 'paying' WHERE state = 'unpaid' AND earned_at < $1
		RETURNING id::text, seller, cents`, period.To)
	if err != nil {
		return err
	}
	unpaid, err := pgx.CollectRows(rows, pgx.RowToStructByPos[earning])
	if err != nil {
		return err
	}
	for _, e := range unpaid {
		payload, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if err := transfers.Set(ctx, tx, inbox.Timer{ID: e.ID, Key: []byte(e.Seller), Payload: payload}); err != nil {
			return err
		}
	}
	return nil
}

type earning struct {
	ID, Seller string
	Cents      int64
}

func (e earning) Validate() error {
	if e.Cents <= 0 {
		return fmt.Errorf("earning %s has %d cents", e.ID, e.Cents)
	}
	return nil
}
