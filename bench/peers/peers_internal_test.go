package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestRun_MeasuresEverySideWithoutBroker(t *testing.T) {
	t.Parallel()

	var out strings.Builder

	err := run(t.Context(), services.Postgres(t), []string{"-run", `^(semel|peers|plain|handwritten)\.`, "-rounds", "1", "-for", "100ms"}, &out, t.Output())

	require.NoError(t, err)
	for _, s := range slices.DeleteFunc(allSides(), side.usesBroker) {
		requireCleanRows(t, out.String(), s.name)
	}
	for peer, match := range map[string]string{
		"watermill": "store100.batch100", "watermill.handling": "store100.batch100.handling",
		"river": "store100.batch1", "dbos": "store1.batch1", "gorm": "single",
	} {
		require.Regexp(t, `(?m)^BENCH peers\.`+peer+` [\d.]+ \(.*\[semel\.`+match+` [1-9]`, out.String())
	}
	for _, adapter := range []string{"gorm_300", "sqlx_100k", "router_300"} {
		require.Regexp(t, `(?m)^BENCH plain\.`+adapter+` [\d.]+ \(.*\[semel\.`+adapter+` [1-9]`, out.String())
	}
}

// Choosing Watermill's side of a broker also measures both services, with and without the delay.
// Each backlog has duplicates, so a side that does not deduplicate fails the run.
func TestRun_ComparesWithTheRouterOnBrokers(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	services.RealKafka(t)
	services.RabbitMQ(t)

	var out strings.Builder
	profile := filepath.Join(t.TempDir(), "cpu.out")
	args := []string{"-run", `^(kafka|amqp)\.watermill$`, "-rounds", "1", "-for", "100ms", "-cpuprofile", profile}

	err := run(t.Context(), services.Postgres(t), args, &out, t.Output())

	require.NoError(t, err)
	for _, name := range []string{"kafka", "amqp"} {
		for _, s := range []string{".semel", ".watermill", ".semel.batch10"} {
			requireCleanRows(t, out.String(), name+s)
		}
		for line, match := range map[string]string{"": "", "_remote": "", ".batch": ".batch10", ".batch_remote": ".batch10"} {
			require.Regexp(t, `(?m)^BENCH `+name+`\.watermill`+line+` [\d.]+ \(.*\[`+name+`\.semel`+match+` [1-9]`, out.String())
		}
	}
	written, err := os.ReadFile(profile)
	require.NoError(t, err)
	require.NotEmpty(t, written)
}

// requireCleanRows requires that a side has a rate on both links, and has neither lost nor doubled an effect.
func requireCleanRows(t *testing.T, output, name string) {
	t.Helper()
	for _, over := range []string{`loopback`, `\+0\.5 ms per round trip`} {
		require.Regexp(t, `(?m)^`+name+` +`+over+` +[1-9]\d* messages/s .* 0 +0$`, output)
	}
}

func TestRun_BadInput(t *testing.T) {
	t.Parallel()

	for args, want := range map[string]string{
		"":             "SEMEL_TEST_DATABASE_URL is not set",
		"-rounds 0":    "must be positive",
		"-for 0s":      "must be positive",
		"-run (":       "read -run",
		"-run unknown": "no side matches",
	} {
		require.ErrorContains(t, run(t.Context(), "", strings.Fields(args), io.Discard, io.Discard), want)
	}
}

// The faulty side drops partition 0 and does not deduplicate the others.
func TestRound_CountsLostAndDoubledEffects(t *testing.T) {
	t.Parallel()

	faulty := side{poll: 1, start: func(_ context.Context, db *database) (deliverFunc, error) {
		return oneByOne(func(ctx context.Context, p payment) error {
			if p.Account%partitions == 0 {
				return nil
			}
			_, err := db.pool.Exec(ctx, updateAccount, p.Account)
			return err
		}), nil
	}}

	r, err := bench{url: services.Postgres(t)}.round(t.Context(), faulty, loopback)

	require.NoError(t, err)
	require.Equal(t, warmUpMessages+1, r.lost)
	require.Equal(t, warmUpMessages*(partitions-1), r.doubled)
}

// Each duplicate in the backlog gets a new id, so the router does not recognise it.
// The round must report doubled effects.
func TestRound_CountsDoubledEffectsFromABroker(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	services.RabbitMQ(t)

	faulty := side{poll: publishedPerCall, storesFirst: true, consume: runRouter, open: func(ctx context.Context) (broker, error) {
		q, err := openQueue(ctx)
		return renamingBroker{q}, err
	}}

	b := bench{url: services.Postgres(t), duration: 100 * time.Millisecond, stallTimeout: time.Minute}
	r, err := b.round(t.Context(), faulty, loopback)

	require.NoError(t, err)
	require.Zero(t, r.lost)
	require.Positive(t, r.doubled)
}

// renamingBroker publishes each message under a new id.
type renamingBroker struct{ broker }

func (b renamingBroker) publish(ctx context.Context, msgs []*handler.Message) error {
	for _, msg := range msgs {
		msg.ID = uuid.NewString()
	}
	return b.broker.publish(ctx, msgs)
}

func TestReport_ComparesWithinACycleAndReportsLoss(t *testing.T) {
	t.Parallel()

	var out strings.Builder
	river := riverSide()
	river.goal = goal.AtLeast(8)
	onLoopback := bySide{
		river.match:    {{rate: 800}, {rate: 100}, {rate: 450}},
		"peers.river":  {{rate: 100}, {rate: 10}, {rate: 150}},
		"semel.single": {{rate: 800}, {rate: 100}, {rate: 450}},
		"peers.gorm":   {{rate: 400, lost: 1}, {rate: 50, doubled: 2}, {rate: 225}},
	}
	delayed := bySide{"peers.river": {{rate: 3, doubled: 4}}, "peers.gorm": {{rate: 30}}}

	err := report(&out, []side{river, gormSide()}, map[link]bySide{loopback: onLoopback, remote: delayed})

	require.EqualError(t, err, "peers.gorm (loopback) lost 1 effects and doubled 2\n"+
		"peers.river (+0.5 ms per round trip) lost 0 effects and doubled 4")
	require.Regexp(t, `(?m)^peers.gorm +\+0.5 ms per round trip +30 messages/s +30 +30 `, out.String())
	require.Contains(t, out.String(), "BENCH peers.gorm 2.000 (no goal; ")
	require.Contains(t, out.String(), "BENCH peers.river 8.000 (goal >= 8: met; floor >= 5: held; min 3.000, max 10.000 of 3 pairs; "+
		"[semel.store100.batch1 450/s, river 100/s])")
	river.goal = goal.AtLeast(8.1)
	require.Contains(t, benchLine(new(goal.Summary), river.comparisons()[0], onLoopback), "(goal >= 8.1: missed; ")
}

// The floor of a comparison with the router follows from its own published figure, and not from the common goal.
func TestComparisons_HaveTheRoutersPublishedFigures(t *testing.T) {
	t.Parallel()

	page, err := os.ReadFile("../../docs/reference/performance.md")
	require.NoError(t, err)

	var checked int
	for _, s := range slices.Concat(kafkaSides(), amqpSides()) {
		for _, c := range s.comparisons() {
			row := regexp.MustCompile(`(?m)^\|[^|]*\| ([\d.]+) .*\x60` + regexp.QuoteMeta(c.name) + `\x60`).FindSubmatch(page)
			require.NotNil(t, row, "the page has no row for %s", c.name)
			figure, err := strconv.ParseFloat(string(row[1]), 64)
			require.NoError(t, err)
			require.InDelta(t, figure, c.goal.Figure(), 0, c.name)
			checked++
		}
	}
	require.Len(t, routerFigures, checked)
}
