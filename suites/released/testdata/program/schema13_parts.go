package main

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

type step = func(context.Context, *pgxpool.Pool)

// added holds the additions of later releases. Each release fills it in an init function,
// because an older program must compile without the files of that release.
var added = struct {
	beforeRelay  []step // seed: the relay publishes their events
	afterRelay   []step // seed: from here on, events stay pending
	afterRepairs []step // seed: their dead letters are in the index of the groups
	seeds        []step // seed: the usual place
	lastSeeds    []step // seed: after the seeds of all releases, so a release prepends its steps

	replayedKinds []string     // further types of dead imports, which a job replays
	healedImports handler.Func // the handler during those jobs

	describe func(publisher) handler.Publisher // gives each relay its destination

	lists   []step
	stories []string // ids and keys whose story is listed

	firstChecks []step // verify: before any worker has purged old data
	checks      []step // verify: the usual place
	lastChecks  []step // verify: after the checks of all releases
	afterWork   []step // verify: after the last stored message is handled

	pages   []func(context.Context, *pgxpool.Pool) []string // addresses of the console
	replays []string                                        // messages whose dead letters verify replays
	workers []func(*pgxpool.Pool) *inbox.Inbox              // the consumers of those messages

	effects   map[string]string // the payload that each message has booked at the end
	published []string          // messages whose events seed has published
}{
	healedImports: post(true),
	describe:      func(publish publisher) handler.Publisher { return publish },
	effects:       map[string]string{},
}

func runSteps(ctx context.Context, pool *pgxpool.Pool, steps []step) {
	for _, run := range steps {
		run(ctx, pool)
	}
}
