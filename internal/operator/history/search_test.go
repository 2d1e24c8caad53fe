package history_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const mayBeMore = "There may be more"

// A customer with seven charges had a history of one message, which looked complete.
func TestFind_ByKeySaysWhatItMisses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	billing := b.inbox(t, "billing", succeed, inbox.Config{Prepare: func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return nil, nil }, calls.Options{KeyTTL: time.Hour})
		return err
	}})
	for n := range 7 {
		process(t, billing, &handler.Message{ID: fmt.Sprint("charge_", n), Key: []byte("cus_1")}, handler.Processed)
	}

	s := b.find(t, "cus_1")

	require.Len(t, s.Messages, 7)
	require.Equal(t, "done", s.Messages[6].Calls[0].State)
	require.Contains(t, strings.Join(s.Limits, ""), mayBeMore)
	require.Empty(t, b.find(t, "charge_1").Limits)
}

// cuts returns the limits of a history, without the one that each search by key has.
func cuts(s *history.History) []string {
	return slices.DeleteFunc(slices.Clone(s.Limits), func(limit string) bool { return strings.HasPrefix(limit, mayBeMore) })
}

// An id from a provider's dashboard missed standard:evt_4.
func TestFind_WebhookWithoutItsPrefix(t *testing.T) {
	t.Parallel()

	b := setup(t)
	hooks := b.inbox(t, "hooks", succeed, inbox.Config{})
	var want []string
	files, err := filepath.Glob("../../../transports/webhook/*.go")
	require.NoError(t, err)
	presetName := regexp.MustCompile(`(?:\t|Provider{)[nN]ame: "([a-z-]+)", (?:Secrets|[sS]ignature|Live|ContentTypes)`)
	for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, name := range presetName.FindAllStringSubmatch(string(source), -1) {
			process(t, hooks, &handler.Message{ID: name[1] + ":evt_4"}, handler.Processed)
			want = append(want, "hooks "+name[1]+":evt_4 processed")
		}
	}

	require.Contains(t, want, "hooks standard:evt_4 processed")
	require.ElementsMatch(t, want, states(b.find(t, "evt_4")))

	process(t, hooks, &handler.Message{ID: "evt_4"}, handler.Processed)
	require.Equal(t, []string{"hooks evt_4 processed"}, states(b.find(t, "evt_4")), "an exact match stands alone")
}

// A message with a correlation id set a timer, whose job died. Its history said only "processed".
func TestFind_DeadJobOfAHandledTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	renewal := inbox.Timer{Name: "renew:cus_1", Type: "renew"}
	process(t, b.inbox(t, "orders", b.sets(renewal), inbox.Config{}), paid("evt_1"), handler.Processed)
	renewal.After = time.Hour
	routes := handler.Mux(map[string]handler.Func{"renew": b.sets(renewal, inbox.Timer{ID: "charge", Type: "charge"}), "charge": refuse}, nil)
	start(t, b.inbox(t, "billing", routes, inbox.Config{}).Work)
	testkit.Await(t, "the dead job", func() bool { return slices.Contains(states(b.find(t, "charge")), "billing charge dead") })

	require.Contains(t, states(b.find(t, "evt_1")), "billing charge dead")

	b.exec(t, `UPDATE processed_messages SET outcome = 3 WHERE outcome = 1`)
	require.Subset(t, states(b.find(t, "evt_1")), []string{"orders evt_1 skipped", "billing charge dead"})

	b.exec(t, `DELETE FROM timers`) // now no row leads from the message to its correlation id
	require.Contains(t, strings.Join(b.find(t, "evt_1").Limits, ""), `such as "charge" with the correlation id "req-8f2c"`)
}
