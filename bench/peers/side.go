package main

import (
	"context"
	"log/slog"
	"os"
)

const (
	// reference is the side that the judged ratios compare with a peer.
	reference = "semel.batch100"
	// queueReference is the side that stores its messages, as some peers do.
	queueReference = "semel.stored"
)

// side is one way to handle a message once, and one row of the table.
type side struct {
	name string
	// modules names the modules whose versions the report prints.
	modules  []string
	settings string
	timed    string

	// poll is the number of messages in one call of deliver.
	poll int
	// backlog is the number of stored messages at which delivery to a queue pauses.
	backlog int
	// stores reports whether the side writes the payload to the database.
	stores bool
	// brief halves the time of the side's rounds, because they only give context.
	brief bool
	// target is the least acceptable ratio of the reference to this peer.
	target float64

	// start creates the side's tables and starts its workers.
	start func(ctx context.Context, db *database) (deliverFunc, error)
}

// deliverFunc handles or stores payments of one partition. Partitions call it concurrently.
type deliverFunc func(ctx context.Context, payments []payment) error

// allSides lists the sides in the order of a cycle. The peers surround the reference,
// so that the two rounds of a ratio are close in time.
func allSides() []side {
	return []side{
		semelSingle(), semelBatchFunc(), semelQueued(),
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
