package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	clientCount = 2

	// callWave is the number of messages in a wave.
	callWave = 16

	// callers is how many calls a client makes at once, and how many messages it prefetches.
	callers = 6

	// tokenUses is the number of requests after which the provider revokes a token.
	tokenUses = 10
)

// faultFlags returns provider flags that inject each fault once, then randomly.
func faultFlags(seed uint64) []string {
	var script []string
	for _, fault := range provider.AllFaults() {
		script = append(script, string(fault))
	}
	return []string{
		"-script", strings.Join(script, ","),
		"-chance", "reset-before=0.05,unavailable=0.04,reset-after=0.05,silent=0.06,late=0.12,error-after=0.04,answer-twice=0.04,garbage-after=0.03,die=0.015",
		"-late-by", wire.CallLate.String(),
		"-patience", wire.CallMaxWait.String(),
		"-seed", fmt.Sprint(seed),
	}
}

// clients is the scenario that kills the clients of a provider at one point.
type clients struct {
	spec
	processes *supervisor
	provider  *provider.Keeper
	store     store
	log       func(format string, args ...any)

	// ledger is the path of the provider's file.
	ledger string

	// inbox only stores the messages. The clients handle them.
	inbox *inbox.Inbox

	// sent holds the messages that must make a call.
	sent []*handler.Message

	// active holds the numbers of the messages that each client has in progress.
	active map[*process]map[int]bool

	// again holds the messages that a killed or stopped client had in progress.
	again map[int]bool

	// stopped is the client that waits for SIGCONT. It resumes at wakeAt. If wakeAt
	// is zero, it resumes when the other clients have finished.
	stopped *process
	wakeAt  time.Time

	// killsDone counts the kills and stops at the point.
	killsDone   int
	redelivered int

	// backlog is the result of the last poll.
	backlog backlog
}

// clients runs and checks the group of result.spec, which has a call point. The
// schema's name is also that of the consumer.
func (c *campaign) clients(ctx context.Context, db store, result *Result) error {
	if _, err := c.pool.Exec(ctx, db.sql("receipts_table")); err != nil {
		return err
	}
	noop := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	in, err := inbox.New(c.pool, db.name, noop, inbox.Config{Schema: db.name})
	if err != nil {
		return err
	}
	g := &clients{
		spec: result.spec, store: db, log: c.logOf(result.spec), inbox: in,
		ledger: filepath.Join(c.dir, db.name+".jsonl"),
		active: map[*process]map[int]bool{},
		again:  map[int]bool{},
	}
	seed := rand.Uint64()
	g.provider, err = provider.Keep(func(addr string) *exec.Cmd {
		args := append([]string{"-addr", addr, "-ledger", g.ledger, "-attended"}, faultFlags(seed)...)
		args = append(args, "-token-uses", fmt.Sprint(tokenUses))
		return exec.Command(c.binaries[providerProgram], args...)
	})
	if err != nil {
		return err
	}
	g.processes = &supervisor{
		scenario:     g,
		role:         "client",
		binary:       c.binaries[callerProgram],
		versions:     versions{old: c.old[callerProgram]},
		setup:        g.setup(),
		queue:        stored{},
		stallTimeout: c.config.StallTimeout,
	}
	err = g.processes.run(ctx, clientCount, g.play)
	result.Work, result.Kills, result.Redelivered = g.processes.versions.work, g.killsDone, g.redelivered
	g.provider.Close() // waits for late work
	err = errors.Join(err, finally(ctx, func(ctx context.Context) error { return g.count(ctx, result) }))
	if err != nil {
		return err
	}
	return errors.Join(result.Repeats.err(), result.settingsErr())
}

// setup configures the clients. For [wire.Stopped] a client makes one call at a
// time, so that its position is known. Another call could stop between its
// deadline check and the send. Only an idempotency key could then prevent a
// duplicate.
func (g *clients) setup() wire.Setup {
	setup := wire.Setup{Broker: g.broker, Schema: g.store.name, Consumer: g.store.name, Workers: callers, WorkAhead: callers, Provider: g.provider.URL()}
	if g.point == wire.Stopped {
		setup.Workers = 1
	}
	return setup
}

// play executes all rounds, and then replays the dead letters.
func (g *clients) play(ctx context.Context) error {
	for g.killsDone < g.processes.versions.kills(g.kills) {
		if err := g.round(ctx); err != nil {
			return err
		}
	}
	return g.replayUnchecked(ctx)
}

// round kills or stops one client at the point, then waits until all messages
// are settled. Otherwise a message could be in progress during three crashes,
// and would correctly become a dead letter.
func (g *clients) round(ctx context.Context) error {
	redelivered, began := g.redelivered, time.Now()
	if err := g.killAtPoint(ctx); err != nil {
		return err
	}
	if err := g.publish(ctx); err != nil { // this wave queues behind the messages in flight
		return err
	}
	if err := g.processes.await(ctx, "settle in-flight messages", func() (bool, error) { return g.settled(ctx) }); err != nil {
		return err
	}
	g.log("kill %3d/%-3d redelivered %3d  all settled after %4.1fs", g.killsDone, g.kills, g.redelivered-redelivered, time.Since(began).Seconds())
	return nil
}

// killAtPoint arms all clients and stores messages, until one was killed at the
// point, or stopped there and woken.
func (g *clients) killAtPoint(ctx context.Context) error {
	before := g.killsDone
	for range maxWaves {
		g.armAll()
		if err := g.publish(ctx); err != nil {
			return err
		}
		err := g.processes.await(ctx, "reach the point", func() (bool, error) {
			if g.killsDone > before && !g.processes.dying() && g.stopped == nil {
				return true, nil
			}
			return g.settled(ctx)
		})
		if err != nil || g.killsDone > before {
			return err
		}
	}
	return fmt.Errorf("crash point not reached in %d waves", maxWaves)
}

// publish stores a wave of messages of all kinds.
func (g *clients) publish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, publishTime)
	defer cancel()
	wave := make([]*handler.Message, callWave)
	for i := range wave {
		n := len(g.sent) + i
		if isCancelledEarly(n) {
			if _, err := g.store.pool.Exec(ctx, g.store.sql("cancel"), numberOf(n)); err != nil {
				return err
			}
		}
		kind, onRepeat := callKind(n)
		wave[i] = &handler.Message{
			ID: fmt.Sprintf("%s-%06d", g.store.name, n), Type: kind,
			Payload: fmt.Appendf(nil, `{"number":%q,"tax_number":"DE123456789","amount":%d,"on_repeat":%q}`, numberOf(n), n, onRepeat),
			Headers: handler.Headers{wire.CopyHeader(n)},
		}
	}
	g.sent = append(g.sent, wave...)
	wave = append(wave, unwantedMessage(len(g.sent)))
	_, err := g.inbox.StoreAll(ctx, wave)
	return err
}

// unwantedMessage is valid, so only middleware keeps it from making an invoice. The count
// would find that invoice without a message.
func unwantedMessage(n int) *handler.Message {
	number := "unwanted-" + numberOf(n)
	return &handler.Message{
		ID: number, Type: wire.Unwanted,
		Payload: fmt.Appendf(nil, `{"number":%q,"tax_number":"DE123456789","amount":1}`, number),
	}
}

// numberOf is the business number of a message's invoice.
func numberOf(n int) string { return fmt.Sprintf("I-%06d", n) }

// settled reports whether all work is finished. The other clients take over the messages
// of a stopped one, and settled wakes it once they have finished. That can be in any
// phase of a round, because on a busy machine its report may be read late.
func (g *clients) settled(ctx context.Context) (bool, error) {
	if g.isBusy() || g.processes.dying() {
		return false, nil
	}
	s, err := g.store.backlog(ctx)
	if s != g.backlog {
		g.backlog = s
		g.processes.progressed()
	}
	s.undecided = 0 // the final count checks dead letters
	if g.stopped == nil {
		return s == backlog{}, err
	}
	s.suspected = 0 // only the stopped client can remove its crash mark
	if err == nil && s == (backlog{}) {
		g.wake()
	}
	return false, err
}
