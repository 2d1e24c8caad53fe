package main

import (
	"context"
	"log/slog"
	"os"
)

const (
	reference      = "semel.batch10" // the numerator of the judged ratios
	queueReference = "semel.stored"  // the like-for-like for peers that store messages
)

// side is one way to handle a message once, and one row of the table.
type side struct {
	name     string
	modules  []string // their versions are printed
	settings string
	timed    string

	poll    int     // messages per call of deliver
	backlog int     // for a queue: the number of stored messages at which delivery pauses
	stores  bool    // it writes the payload to the database
	brief   bool    // no BENCH line uses it, so its rounds take half the time
	target  float64 // for a peer: the lower bound of reference / peer

	// start creates the side's tables and starts its workers.
	start func(ctx context.Context, db *database) (deliverFunc, error)
}

// deliverFunc handles or stores payments of one partition. Partitions call it concurrently.
type deliverFunc func(ctx context.Context, payments []payment) error

// allSides lists the sides in the order of a cycle. The peers surround the reference,
// so that the two rounds of a ratio are close in time.
func allSides() []side {
	return []side{
		semelSingle(), semelBatchFunc(),
		dbosSide(), gormSide(), semelBatch(), watermillSide(), riverSide(), semelStored(),
		handwritten(1), handwritten(10), handwrittenPipeline(),
	}
}

func oneByOne(handle func(context.Context, payment) error) deliverFunc {
	return func(ctx context.Context, payments []payment) error {
		for _, p := range payments {
			if err := handle(ctx, p); err != nil {
				return err
			}
		}
		return nil
	}
}

// errorLogger shows failures that a side retries, because they lower its rate.
func errorLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
}
