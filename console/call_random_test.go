package console_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

var decisionSeeds = flag.Int("decision-seeds", 20, "the number of sequences that TestRandomDecisions plays")

// Two operators press random buttons for one payment, often on pages that are out of date, and the provider
// counts its charges. No second charge may happen without a confirmed warning, no response of the provider may
// be lost, and in the end an operator who knows the truth must be able to finish the message.
func TestRandomDecisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for seed := range *decisionSeeds {
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			t.Parallel()

			p := newPayment(t, uint64(seed))
			for range 4 + p.random.IntN(12) {
				if p.letterState() != "resolved" {
					p.step()
				}
			}
			p.finish()
		})
	}
}

const (
	receipt   = "ch_1"
	proxyPage = "<html>"
)

// payment is one message with its provider, its operators and the checker's knowledge. All of it runs on the
// test's goroutine, or while that waits for the handler.
type payment struct {
	*testBundle
	t      *testing.T
	random *rand.Rand
	inbox  *inbox.Inbox
	events []string

	operators [2]*visitor
	tabs      [2][]*page // the pages that each operator has loaded last

	hasKeys   bool
	keys      map[string]bool // the keys that the provider remembers
	charges   int
	isHealthy bool // the network and the handler no longer fail

	// isWarned reports that an operator has confirmed a warning for the queued run of the message.
	// The confirmation also covers later requests under the keys in warnedKeys, until one of them is charged.
	isWarned   bool
	warnedKeys map[string]bool

	// response is what the ledger has last received, and must keep. isRejected allows an operator to replace it.
	response   string
	isRejected bool
}

func newPayment(t *testing.T, seed uint64) *payment {
	t.Helper()
	p := &payment{testBundle: setup(t), t: t, random: rand.New(rand.NewPCG(seed, 0)), hasKeys: seed%2 == 1}
	p.keys, p.warnedKeys = map[string]bool{}, map[string]bool{}
	p.operators = [2]*visitor{p.visit(t, "ann"), p.visit(t, "ben")}
	quiet := slog.New(slog.DiscardHandler)
	ledger, err := calls.New(p.Pool, calls.Config{Schema: p.Schema, Logger: quiet})
	require.NoError(t, err)
	options := calls.Options{KeyTTL: calls.NoKeys}
	if p.hasKeys {
		options.KeyTTL = time.Hour
	}
	p.inbox, err = inbox.New(p.Pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		result, err := ledger.Result(ctx, tx, msg, "charge")
		if err == nil && (string(result) != receipt || !p.isHealthy && p.random.IntN(8) > 0) {
			err = handler.Permanent(errors.New("cannot book the payment"))
		}
		return err
	}, inbox.Config{
		Schema: p.Schema, Logger: quiet, QuickDelay: time.Millisecond, Retry: inbox.Retry{Attempts: 2},
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "charge", p.charge, options)
			return err
		},
	})
	require.NoError(t, err)
	_, err = p.inbox.Process(t.Context(), &handler.Message{ID: "evt-1", Payload: []byte(`{}`)})
	require.NoError(t, err)
	p.Exec(t, `UPDATE calls SET deadline = now()`)
	return p
}

func (p *payment) note(format string, args ...any) {
	p.events = append(p.events, fmt.Sprintf(format, args...))
}

func (p *payment) fail(violation string) {
	p.t.Errorf("%s, after:\n%s", violation, strings.Join(p.events, "\n"))
}

// charge is the network and the provider behind it.
func (p *payment) charge(_ context.Context, key string) ([]byte, error) {
	errLost := errors.New("connection reset")
	fate := "answered"
	if !p.isHealthy {
		fate = pickOne(p.random, "response lost", "response lost", "response lost", "request lost", "answered by a proxy", "answered")
	}
	p.note("request: %s", fate)
	p.warnedKeys[key] = p.isWarned || p.hasKeys && p.warnedKeys[key]
	p.isWarned = false
	switch fate {
	case "request lost":
		return nil, errLost
	case "answered by a proxy":
		p.response, p.isRejected = proxyPage, false
		return []byte(proxyPage), nil
	}
	if !p.keys[key] {
		p.charges++
		p.keys[key] = p.hasKeys
		if p.charges > 1 && !p.warnedKeys[key] {
			p.fail("a second charge without a confirmed warning")
		}
		delete(p.warnedKeys, key)
	}
	if fate == "response lost" {
		return nil, errLost
	}
	p.response, p.isRejected = receipt, false
	return []byte(receipt), nil
}

func pickOne[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

func (p *payment) text(sql string) (text string) {
	require.NoError(p.t, p.Pool.QueryRow(p.t.Context(), sql).Scan(&text))
	return text
}

// letterState is "resolved" also for a message that has succeeded at once.
func (p *payment) letterState() string {
	return p.text(`SELECT coalesce(min(state), 'resolved') FROM dead_letters`)
}

func (p *payment) storedResponse() string {
	return p.text(`SELECT coalesce(convert_from(result, 'UTF8'), '') FROM calls`)
}

func (p *payment) callPage(v *visitor) *page {
	return v.get(p.text(`SELECT format('call?consumer=%s&message=%s&step=%s', consumer_id, message_id, step) FROM calls`))
}

// step lets time pass, the consumer run, or an operator press a button.
func (p *payment) step() {
	switch n := p.random.IntN(12); {
	case n < 5 && p.letterState() == "replaying":
		p.run()
	case n == 5 && p.hasKeys:
		p.note("the provider forgets its keys")
		clear(p.keys)
		p.Exec(p.t, `UPDATE calls SET sent_first_at = sent_first_at - interval '2 hours'`)
	default:
		who := p.random.IntN(2)
		if p.tabs[who] == nil || p.random.IntN(4) > 0 {
			p.tabs[who] = p.load(p.operators[who])
		}
		// Each page is as likely as another, however many forms it has.
		pages := slices.DeleteFunc(slices.Clone(p.tabs[who]), func(tab *page) bool { return len(formsOf(tab)) == 0 })
		if len(pages) > 0 {
			p.submit(p.fill(pickOne(p.random, formsOf(pickOne(p.random, pages...))...)))
		}
	}
	if p.response != "" && p.storedResponse() != p.response {
		p.fail("the provider's response was erased")
		p.response = ""
	}
}

// run lets the consumer handle the queued message.
func (p *payment) run() {
	outcome, err := p.inbox.Replay(p.t.Context(), 1)
	require.NoError(p.t, err)
	p.note("the consumer runs: %s", outcome)
	p.Exec(p.t, `UPDATE calls SET deadline = least(deadline, now())`)
}

// load opens the pages of the call and of the dead letter, and sometimes those for an edit or a bulk replay.
func (p *payment) load(v *visitor) []*page {
	letter := v.get("message?letter=1")
	pages := []*page{withResponse(p.callPage(v)), letter}
	if p.letterState() == "open" {
		switch p.random.IntN(4) {
		case 0:
			pages = append(pages, letter.press("Show payload"))
		case 1:
			pages = append(pages, p.causeOfFirstLetter(v))
		}
	}
	return pages
}

// causeOfFirstLetter opens the page of a cause, to which the overview has no link if it is an unknown call.
func (b *testBundle) causeOfFirstLetter(v *visitor) *page {
	v.t.Helper()
	group, err := dlqstore.New(b.Schema).GroupOf(v.t.Context(), b.Pool, 1)
	require.NoError(v.t, err)
	return v.get("cause?id=" + group)
}

// withResponse shows the stored response, if that is a step towards rejecting it.
func withResponse(call *page) *page {
	if strings.Contains(call.html, "To reject the response") {
		return call.press("Show the stored response")
	}
	return call
}

// offer is a form, with one of its answers chosen.
type offer struct {
	page   *page
	label  string
	action string
	values url.Values
	markup string
}

var (
	radio          = regexp.MustCompile(`<input type="radio" name="found" value="([^"]*)"`)
	changingButton = regexp.MustCompile(`^(Resolve|Change|Add|Replace|Reject|Replay|Reopen|Discard 1 message)`)
)

// formsOf returns each way in which a page can change the call or its message.
func formsOf(p *page) (offers []offer) {
	for _, form := range postForm.FindAllStringSubmatch(p.html, -1) {
		label := textOf(button.FindString(form[2]))
		if !changingButton.MatchString(label) {
			continue
		}
		answers := radio.FindAllStringSubmatch(form[2], -1)
		for i := range max(len(answers), 1) {
			o := offer{page: p, label: label, markup: form[2]}
			o.action, o.values = p.form(label)
			if len(answers) > 0 {
				o.values.Set("found", answers[i][1])
			}
			offers = append(offers, o)
		}
	}
	return offers
}

// fill completes a form with random input. The operator sometimes overlooks its confirmation.
func (p *payment) fill(o offer) offer {
	if o.values.Get("found") == "done" && strings.Contains(o.markup, `name="result"`) {
		o.values.Set("result", pickOne(p.random, receipt, "another customer's", ""))
	}
	if strings.Contains(o.markup, `name="payload"`) {
		o.values.Set("payload", fmt.Sprintf(`{"edit": %d}`, len(p.events)))
	}
	if strings.Contains(o.markup, `name="confirm"`) && p.random.IntN(5) > 0 {
		o.values.Set("confirm", "1")
	}
	return o
}

// submit sends a form, and notes what its operator has been warned of.
func (p *payment) submit(o offer) {
	wasQueued, found := p.letterState() == "replaying", o.values.Get("found")
	result := o.page.do(http.MethodPost, o.action, o.values)
	p.note("%s: %s %s %q, confirmed %t: %d", path.Base(o.page.base), o.label, found, o.values.Get("result"), o.values.Has("confirm"), result.status)
	require.Less(p.t, result.status, http.StatusInternalServerError, textOf(result.html))
	if result.status != http.StatusOK {
		return
	}
	p.Await(p.t, 0, `SELECT count(*) FROM dead_letter_jobs WHERE state = 'running' AND NOT EXISTS (SELECT FROM dead_letters WHERE state <> 'open')`)

	// The warning must be on the action that has queued the message, or on a later decision.
	isConfirmed := o.values.Has("confirm") && strings.Contains(o.markup, "twice")
	if !wasQueued || found != "" {
		p.isWarned = isConfirmed
	}
	switch {
	case found == "not-from-provider":
		p.isRejected = true
	case found == "done" && p.isRejected:
		p.response = "" // the operator has replaced it, or has made it their own
	}
}

// finish lets an operator who has asked the provider complete the payment.
func (p *payment) finish() {
	p.note("ann has asked the provider, which has %d charges", p.charges)
	p.isHealthy = true
	charges := p.charges
	for range 6 {
		if p.letterState() == "resolved" {
			break
		}
		p.correctCall()
		for _, o := range formsOf(p.operators[0].get("message?letter=1")) {
			if !strings.HasPrefix(o.label, "Discard") {
				o.values.Set("confirm", "1")
				p.submit(o)
			}
		}
		if p.letterState() == "replaying" {
			p.run()
		}
	}
	switch {
	case p.letterState() != "resolved":
		p.fail("no action leads on")
	case p.charges > max(charges, 1):
		p.fail("the message could finish only with another charge")
	}
}

// correctCall tells the console the truth about the call, as far as its page allows that.
func (p *payment) correctCall() {
	if p.response == receipt && !p.isRejected {
		return
	}
	truth := "not-done"
	if p.charges > 0 {
		truth = "done"
	}
	for _, want := range []string{"not-from-provider", truth} {
		for _, o := range formsOf(withResponse(p.callPage(p.operators[0]))) {
			if o.values.Get("found") != want {
				continue
			}
			o.values.Set("confirm", "1")
			if want == "done" && strings.Contains(o.markup, `name="result"`) {
				o.values.Set("result", receipt)
			}
			p.submit(o)
		}
	}
}
