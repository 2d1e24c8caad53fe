package main

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/goal"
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
	// payload is the size of a message in bytes. Zero means payloadBytes.
	payload int
	// backlog is the number of stored messages at which delivery to a queue pauses.
	backlog int
	// storesFirst makes the side store all messages of a round before its workers start, and untimed.
	storesFirst bool
	// brief halves the time of the side's rounds, because they only give context.
	brief bool

	// match names the side of Semel that does a peer's work at the same batch size.
	match string
	// goal is for the ratio of the match to this peer.
	goal goal.Goal
	// batchMatch names a further side of Semel, which uses batches although the peer has none.
	batchMatch string
	// batchGoal is for the ratio of the batchMatch to this peer.
	batchGoal goal.Goal

	// start creates the side's tables. It starts the side's workers, or sets [database.work].
	start startFunc

	// A side that consumes from a real broker has open and consume instead of start.
	open    openFunc
	consume consumeFunc
}

func (s side) usesBroker() bool { return s.open != nil }

func (s side) messageBytes() int { return cmp.Or(s.payload, payloadBytes) }

type startFunc func(ctx context.Context, db *database) (deliverFunc, error)

// deliverFunc handles or stores payments of one partition. Partitions call it concurrently.
type deliverFunc func(ctx context.Context, payments []payment) error

// allSides lists the sides in the order of a cycle. Each peer stands beside its match,
// so that the two rounds of a ratio are close in time.
func allSides() []side {
	return slices.Concat([]side{
		handwritten(1), semelSingle(), gormSide(),
		semelStored(1, 1), dbosSide(),
		semelStored(maxBatch, 1), riverSide(),
		semelStored(maxBatch, maxBatch), watermillSide(),
		handlingOnly(semelStored(maxBatch, maxBatch), goal.None()), handlingOnly(watermillSide(), goal.AtLeast(1.7).Published(6_100.0/12_400)),
		semelBatch(), semelBatchFunc(), semelQueued(), handwrittenPipeline(),
	}, adapterSides(), kafkaSides(), amqpSides())
}

// handlingOnly returns s without its storing in the timed work.
func handlingOnly(s side, g goal.Goal) side {
	const suffix = ".handling"
	s.name += suffix
	if s.match != "" {
		s.match += suffix
	}
	s.timed = strings.TrimPrefix(s.timed, "store the messages; ")
	s.storesFirst, s.goal = true, g
	return s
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
