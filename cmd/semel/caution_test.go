package main_test

import (
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/testkit/services"
)

// risk is a state in which some of [actionsOfBoth] must warn.
type risk struct {
	name    string
	actions []string

	// change is a statement that runs after the action's stage.
	change string

	// payload replaces the corrected payload of an edit.
	payload string

	warning string
	confirm bool
}

func risks() []risk {
	const (
		call     = `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state) SELECT consumer_id, message_id, '<b>charge', 'k', `
		doneCall = call + `2 FROM inbox_messages`
		openCall = call + `4 FROM inbox_messages; UPDATE dead_letters SET reason = 'call_unknown'`
		mismatch = `UPDATE dead_letters SET reason = 'mismatch', fingerprint = 1`
		made     = `has already carried out the call "<b>charge"`
	)
	return []risk{
		{name: "Mismatch", actions: []string{"Replay", "Reopen", "Edit", "ReplayJob"}, change: mismatch, warning: "may repeat an effect", confirm: true},
		{name: "TooOld", actions: []string{"Reopen"}, change: `UPDATE dead_letters SET reason = 'too_old'`, warning: "may repeat an effect", confirm: true},
		{name: "DoneCall", actions: []string{"Edit"}, change: doneCall, warning: "the new payload with the old response", confirm: true},
		{name: "DoneCall", actions: []string{"Discard", "ResumeJob"}, change: doneCall, warning: made},
		{name: "DoneCall", actions: []string{"DiscardJob", "RemoveGroup"}, change: doneCall, warning: made, confirm: true},
		{name: "OpenCall", actions: []string{"Replay", "ReplayJob"}, change: openCall, warning: `Resolve the call "<b>charge" first`},
		{name: "OpenCall", actions: []string{"Edit"}, change: openCall, warning: "with the old payload", confirm: true},
		{name: "ResentCall", actions: []string{"Replay", "Edit", "ReplayJob"}, change: call + `3 FROM inbox_messages; UPDATE calls SET resolved_by = 'ben'`, warning: "it acts twice", confirm: true},
		{name: "Redacted", actions: []string{"Discard"}, change: `UPDATE dead_letters SET payload = NULL, redacted_at = now()`, warning: "cannot be reopened"},
		{name: "NotJSON", actions: []string{"Edit"}, payload: "{7", warning: "not valid JSON", confirm: true},
		{name: "TooDeep", actions: []string{"Edit"}, payload: strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001), warning: "nested too deeply", confirm: true},
		{name: "Stored", actions: []string{"Retire"}, change: `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (consumer_id('shipping'), gen_random_uuid(), now())`, warning: "its 1 stored message"},
		{name: "Always", actions: []string{"RemoveTimer"}, warning: "id stays in use"},
		{name: "Always", actions: []string{"RetryEvent"}, warning: "out of order"},
		{name: "Always", actions: []string{"DiscardEvent"}, warning: "cannot be undone"},
		{name: "Always", actions: []string{"CallNotDone", "CallRetry"}, warning: "twice", confirm: true},
		{name: "Always", actions: []string{"RunGroupNow"}, warning: "counts as an attempt"},
	}
}

// An operator gets the same warnings from the command's preview as from the console's form, and the console
// refuses an unconfirmed form exactly if the preview asks for a check. That holds for each action in its
// ordinary state, and in each state that makes it risky.
func TestActions_SameCautionInBothWays(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for i, action := range actionsOfBoth("") {
		states := slices.DeleteFunc(risks(), func(r risk) bool { return !slices.Contains(r.actions, action.name) })
		if !slices.ContainsFunc(states, func(r risk) bool { return r.name == "Always" }) {
			states = append(states, risk{name: "Ordinary"})
		}
		for _, state := range states {
			t.Run(action.name+"/"+state.name, func(t *testing.T) {
				t.Parallel()

				payload, file := "7", filepath.Join(t.TempDir(), "payload")
				tt, s := actionsOfBoth(file)[i], newShop(t)
				if state.payload != "" {
					payload, tt.forms[1].typed = state.payload, "payload="+url.QueryEscape(state.payload)
				}
				require.NoError(t, os.WriteFile(file, []byte(payload), 0o600))
				tt.stage(t, s)
				if state.change != "" {
					s.exec(t, state.change)
				}
				s.semel(t, "dlq", "groups") // assigns changed letters to their groups
				withGroup := strings.NewReplacer("GROUP", stagedGroup(t, s)).Replace

				previewed := previewedCaution(t, s, tt.commands, withGroup)
				shown := openConsole(t, s, "ann").shownCaution(t, tt.forms, withGroup)

				require.Equal(t, previewed, shown)
				if state.warning != "" {
					require.Contains(t, strings.Join(shown.Warnings, "\n"), state.warning)
					require.Equal(t, state.confirm, shown.Confirm)
				}
			})
		}
	}
}

var (
	printedWarning = regexp.MustCompile(`(?m)^warning: (.*(?:\n {9}.*)*)`)
	shownWarning   = regexp.MustCompile(`<b class="warning">(.*?)</b>`)
	answerLabel    = regexp.MustCompile(`<label class="pick"><input type="radio" name="found" value="([^"]*)".*?</label>`)
)

// previewedCaution runs the first command that needs -yes, without that flag.
func previewedCaution(t *testing.T, s *shop, commands []string, withGroup func(string) string) (c actions.Caution) {
	t.Helper()
	i := slices.IndexFunc(commands, func(command string) bool { return strings.Contains(command, " -yes") })
	if i < 0 {
		return c
	}
	r := s.semel(t, strings.Fields(strings.Replace(withGroup(commands[i]), " -yes", "", 1))...)
	require.Contains(t, r.stderr, "add -yes")
	for _, match := range printedWarning.FindAllStringSubmatch(r.stdout+r.stderr, -1) {
		c.Warnings = append(c.Warnings, strings.Join(strings.Fields(match[1]), " "))
	}
	c.Confirm = strings.Contains(r.stdout, "-yes confirms it")
	return c
}

// shownCaution submits the forms, and the last of them without a confirmation. It returns the warnings of
// that form, and whether the console has refused it.
func (b *browser) shownCaution(t *testing.T, forms []form, withGroup func(string) string) (c actions.Caution) {
	t.Helper()
	last := forms[len(forms)-1]
	for _, f := range forms[:len(forms)-1] {
		b.submit(t, f)
	}
	last.page = withGroup(last.page)
	action, markup, values := b.fill(t, last)
	values.Del("confirm")
	status := b.send(t, http.MethodPost, action, values)
	require.Contains(t, []int{http.StatusOK, http.StatusBadRequest}, status, b.page)
	c.Confirm = status == http.StatusBadRequest
	if c.Confirm && last.route == "edit" { // the editor returns, and now also warns of the new payload
		_, markup, _ = b.fill(t, last)
	}
	hasAnswers := answerLabel.MatchString(markup) // the answers share one box, which only some of them need
	require.Equal(t, c.Confirm || hasAnswers, strings.Contains(markup, `name="confirm"`))
	for _, label := range answerLabel.FindAllStringSubmatch(markup, -1) {
		if label[1] != values.Get("found") {
			markup = strings.Replace(markup, label[0], "", 1)
		}
	}
	for _, match := range shownWarning.FindAllStringSubmatch(markup, -1) {
		c.Warnings = append(c.Warnings, html.UnescapeString(match[1]))
	}
	return c
}

// A reason of spaces would tell the next operator nothing.
func TestPause_BlankReason(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	stageLetters(t, s)
	b := openConsole(t, s, "ann")
	action, _, values := b.fill(t, form{"pause?consumer=shipping", "pause-consumer", "Pause", "why=+%09+"})

	require.Equal(t, http.StatusBadRequest, b.send(t, http.MethodPost, action, values))
	require.Contains(t, s.semel(t, "consumer", "pause", "shipping", "-why", "  ", "-yes").stderr, "only spaces")
	mustRun(t, s.db, "dlq", "discard", "1", "-why", "  ", "-yes")
	require.Len(t, auditRows(t, s), 1, "the discard, without a note")
}
