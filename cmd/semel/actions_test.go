package main_test

import (
	"errors"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// twoWays is one action, as an operator makes it with the command and in the console.
type twoWays struct {
	name  string
	stage func(*testing.T, *shop)

	// In commands and pages, GROUP stands for the id of the staged group.
	commands []string
	forms    []form

	// want lists the rows that the action adds to the audit, each as "action" or "action: detail".
	want []string
}

// form is a form of the console that an operator submits.
type form struct {
	// page shows the form. If it is empty, the answer to the previous form does.
	page string

	// route receives the form, and button is the start of its label.
	route, button string

	// typed holds the operator's input, as a query string.
	typed string
}

func actionsOfBoth(correctedFile string) []twoWays {
	const letter, cause, timer = "message?letter=1", "cause?id=GROUP", "timer?consumer=shipping&id=t1"
	call := fmt.Sprintf("call?consumer=%d&message=%s&step=charge", dedup.ConsumerID("shipping"), dedup.MessageID("a1"))
	event := "event?id=" + eventID(3)
	resolve := func(name, found string) twoWays {
		// The console replays the message, and the command must not: its replay would then be refused.
		return twoWays{
			name, stageUnknownCall,
			[]string{"calls resolve -consumer shipping a1 -yes -" + found, "dlq replay 1 -yes"},
			[]form{{call, "decide-call", "Resolve", "confirm=1&found=" + found}},
			[]string{"resolve_call: charge: " + found, "replay"},
		}
	}
	look := form{letter, "payload", "Show payload", ""}
	return []twoWays{
		resolve("CallDone", "done"),
		resolve("CallNotDone", "not-done"),
		resolve("CallRetry", "retry"),
		{"RunTimer", stageTimer, []string{"inbox run-now -consumer shipping t1 -yes"}, []form{{timer, "decide-timer", "Run", ""}}, []string{"run_now"}},
		{"RemoveTimer", stageTimer, []string{"inbox remove -consumer shipping t1 -yes"}, []form{{timer, "decide-timer", "Remove", ""}}, []string{"discard"}},
		{"Replay", stageLetters, []string{"dlq replay 1 -yes"}, []form{{letter, "decide-letter", "Replay", ""}}, []string{"replay"}},
		{"Discard", stageLetters, []string{"dlq discard 1 -yes"}, []form{{letter, "decide-letter", "Discard", ""}}, []string{"discard"}},
		{"Reopen", stageDiscarded, []string{"dlq replay -reopen 1 -yes"}, []form{{letter, "decide-letter", "Reopen", ""}}, []string{"reopen"}},
		{"Look", stageLetters, []string{"dlq show 1"}, []form{look}, []string{"look"}},
		{
			"Edit", stageLetters,
			[]string{"dlq show 1", "dlq edit 1 -yes -payload " + correctedFile},
			[]form{look, {"", "edit", "Replay 1 corrected", "payload=7"}},
			[]string{"look", "edit", "replay"},
		},
		{"Assign", stageLetters, []string{"dlq assign 1 2 -to ben -yes"}, []form{{cause, "start-job", "Assign", "owner=ben"}}, []string{"assign: ben", "assign: ben"}},
		{"ReplayJob", stageLetters, []string{"dlq replay -group GROUP -yes"}, []form{{cause, "start-job", "Replay all", ""}}, []string{"replay", "replay"}},
		{"DiscardJob", stageLetters, []string{"dlq discard -group GROUP -yes"}, []form{{cause, "start-job", "Discard", "confirm=2"}}, []string{"discard", "discard"}},
		{"StopJob", stageJob, []string{"dlq stop 1"}, []form{{"job?id=1", "stop-job", "Stop", ""}}, []string{"stop_job"}},
		{"ResumeJob", stageStoppedJob, []string{"dlq resume 1 -yes"}, []form{{"job?id=1", "continue-job", "Continue", ""}}, []string{"continue_job", "discard", "discard"}},
		{"RunGroupNow", stageDelayed, []string{"inbox run-now -group GROUP -yes"}, []form{{"waiting", "run-now", "Run", ""}}, []string{"run_now: group GROUP"}},
		{"RemoveGroup", stageDelayed, []string{"inbox remove -group GROUP -yes"}, []form{{"remove?consumer=shipping&cause=GROUP", "start-job", "Remove", "confirm=1"}}, []string{"discard"}},
		{"RetryEvent", stageEvents, []string{"outbox retry -yes " + eventID(3)}, []form{{event, "decide-event", "Retry", ""}}, []string{"retry_event"}},
		{"DiscardEvent", stageEvents, []string{"outbox discard -yes " + eventID(3)}, []form{{event, "decide-event", "Discard", ""}}, []string{"discard_event"}},
		{"Pause", stageLetters, []string{"consumer pause shipping -why deploy -yes"}, []form{{"pause?consumer=shipping", "pause-consumer", "Pause", "why=deploy"}}, []string{"pause: deploy"}},
		{"Resume", stagePaused, []string{"consumer resume shipping -yes"}, []form{{"pause?consumer=shipping", "resume-consumer", "Resume", ""}}, []string{"resume"}},
		{"Retire", stageStopped, []string{"consumer retire shipping -yes"}, []form{{"./", "retire-consumer", "Retire", ""}}, []string{"retire"}},
	}
}

// Two equal calls were resolved, one by the command and one in the console, and their
// rows in the audit differed. Each action that both offer must record the same rows in both ways.
func TestActions_SameAuditRowsInBothWays(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	corrected := filepath.Join(t.TempDir(), "payload")
	require.NoError(t, os.WriteFile(corrected, []byte("7"), 0o600))
	operator := loginName(t)
	for _, tt := range actionsOfBoth(corrected) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			byCommand, inConsole := newShop(t), newShop(t)
			tt.stage(t, byCommand)
			tt.stage(t, inConsole)
			staged := len(auditRows(t, byCommand))
			withGroup := strings.NewReplacer("GROUP", stagedGroup(t, byCommand)).Replace

			for _, command := range tt.commands {
				mustRun(t, byCommand.db, strings.Fields(withGroup(command))...)
			}
			b := openConsole(t, inConsole, operator)
			for _, f := range tt.forms {
				f.page = withGroup(f.page)
				b.submit(t, f)
			}

			rows := auditRows(t, byCommand)
			var added []string
			for _, d := range rows[staged:] {
				require.Equal(t, operator, d.By)
				added = append(added, strings.TrimSuffix(string(d.Action)+": "+d.Detail, ": "))
			}
			testkit.Await(t, "the console's background work", func() bool { return len(auditRows(t, inConsole)) >= len(rows) })
			require.Equal(t, auditRows(t, inConsole), rows)
			require.Equal(t, withGroup(strings.Join(tt.want, "\n")), strings.Join(added, "\n"))
			require.Equal(t, jobStoppers(t, inConsole), jobStoppers(t, byCommand))
		})
	}
}

// A new form of the console must join the test above.
func TestActions_EveryFormIsCompared(t *testing.T) {
	t.Parallel()

	compared := map[string]bool{"sign-out": true, "download": true} // the command has no such actions
	// Both record a look at a provider's reason or at a result with package actions, and test that themselves.
	compared["error-body"], compared["call-response"] = true, true
	for _, tt := range actionsOfBoth("") {
		for _, f := range tt.forms {
			compared[f.route] = true
		}
	}
	templates, err := filepath.Glob("../../console/templates/*.html")
	require.NoError(t, err)
	offered := map[string]bool{}
	for _, path := range templates {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(`<form method="post" action="(?:{{link ")?([^"]*)`).FindAllStringSubmatch(string(text), -1) {
			offered[match[1]] = true
		}
	}

	require.Equal(t, offered, compared)
}

// A view that builds its own row for the audit can disagree with the other view.
func TestActions_ViewsBuildNoAuditRow(t *testing.T) {
	t.Parallel()

	for _, pattern := range []string{"*.go", "../../console/*.go"} {
		paths, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, paths)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			builds := !strings.HasSuffix(path, "_test.go") && strings.Contains(string(text), "audit.Decision{")
			require.False(t, builds, "%s: move the change and its row to internal/operator/actions", path)
		}
	}
}

// The audit named only the message if one replayed message was made ready, but also its letter for a group.
func TestActions_RunNowNamesTheLetter(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	stageLetters(t, s)
	mustRun(t, s.db, "dlq", "replay", "1", "-yes")
	s.exec(t, `UPDATE inbox_messages SET ready_at = now() + interval '1 hour' WHERE dead_letter_id = 1`)

	mustRun(t, s.db, "inbox", "run-now", "-consumer", "shipping", "a1", "-yes")

	require.Regexp(t, `run_now +dead letter 1 +shipping`, mustRun(t, s.db, "audit", "list"))
}

func stageLetters(t *testing.T, s *shop) {
	s.send(t, handler.Dead, "a", "a1")
	s.send(t, handler.Dead, "b", "b1")
}

func stageDiscarded(t *testing.T, s *shop) {
	stageLetters(t, s)
	require.NoError(t, inboxstore.New(s.db.Schema).Discard(t.Context(), s.db.Pool, 1, "ben"))
}

func stageJob(t *testing.T, s *shop) {
	stageLetters(t, s)
	jobs := dlqjobs.New(s.db.Schema)
	selection, err := jobs.Select(t.Context(), s.db.Pool, dlq.Filter{Consumer: "shipping"})
	require.NoError(t, err)
	_, err = jobs.Start(t.Context(), s.db.Pool, selection, dlqjobs.Config{Action: dlqjobs.Discard, By: "ben"})
	require.NoError(t, err)
}

func stageStoppedJob(t *testing.T, s *shop) {
	stageJob(t, s)
	_, err := dlqjobs.New(s.db.Schema).Stop(t.Context(), s.db.Pool, 1, "ben")
	require.NoError(t, err)
}

func stageUnknownCall(t *testing.T, s *shop) {
	stageLetters(t, s)
	s.exec(t, `INSERT INTO calls (consumer_id, message_id, message_text, step, idempotency_key, state, deadline)
		VALUES (consumer_id('shipping'), message_id('a1'), 'a1', 'charge', 'k', 4, now() - interval '1 day')`)
}

func stagePaused(t *testing.T, s *shop) {
	stageLetters(t, s)
	_, err := inboxstore.New(s.db.Schema).Pause(t.Context(), s.db.Pool, "shipping", "ben", "")
	require.NoError(t, err)
}

func stageDelayed(t *testing.T, s *shop) {
	s.send(t, handler.Stored, "late", "l1")
	s.exec(t, `UPDATE inbox_messages SET ready_at = now() + interval '1 hour'`)
}

func stageTimer(t *testing.T, s *shop) { s.setTimers(t, inbox.Timer{ID: "t1", After: time.Hour}) }

func stageEvents(t *testing.T, s *shop) { events(t, s.db) }

func stageStopped(t *testing.T, s *shop) { scenes.StoppedSinceYesterday(t, s.db) }

// stagedGroup returns the id of the group of waiting messages, or else that of the first dead letter, or "".
func stagedGroup(t *testing.T, s *shop) string {
	t.Helper()
	survey, err := retrying.NewStore(s.db.Schema).Survey(t.Context(), s.db.Pool, retrying.Filter{})
	require.NoError(t, err)
	if len(survey.Groups) > 0 {
		return survey.Groups[0].ID
	}
	group, err := dlqstore.New(s.db.Schema).GroupOf(t.Context(), s.db.Pool, 1)
	if !errors.Is(err, dlq.ErrNotFound) {
		require.NoError(t, err)
	}
	return group
}

// auditRows returns the whole audit, oldest first and without its times.
func auditRows(t *testing.T, s *shop) []audit.Decision {
	t.Helper()
	rows, err := audit.NewStore(s.db.Schema).List(t.Context(), s.db.Pool, audit.Filter{})
	require.NoError(t, err)
	slices.Reverse(rows)
	for i := range rows {
		rows[i].At = time.Time{}
	}
	return rows
}

// jobStoppers returns the operators who have stopped jobs. The audit has no row for a stop.
func jobStoppers(t *testing.T, s *shop) (names string) {
	t.Helper()
	require.NoError(t, s.db.Pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(stopped_by, ''), '') FROM dead_letter_jobs`).Scan(&names))
	return names
}

// loginName returns the name that the command records without -by. A look has no such flag.
func loginName(t *testing.T) string {
	t.Helper()
	u, err := user.Current()
	require.NoError(t, err)
	host, err := os.Hostname()
	require.NoError(t, err)
	return u.Username + "@" + host
}

// browser submits the forms that the console's pages offer.
type browser struct {
	client *http.Client
	base   string

	// page is the last answer.
	page string
}

func openConsole(t *testing.T, s *shop, operator string) *browser {
	t.Helper()
	h := console.New(s.db.Pool, console.Config{
		Schema: s.db.Schema, Logger: slog.New(slog.DiscardHandler),
		Authorize: func(*http.Request) console.Access {
			return console.Access{Name: operator, View: true, Decide: true, Payloads: true}
		},
	})
	t.Cleanup(h.Close)
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	client := server.Client()
	client.Jar = jar
	return &browser{client: client, base: server.URL + "/"}
}

var (
	postForm    = regexp.MustCompile(`(?s)<form method="post" action="([^"]*)".*?</form>`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)
	buttonLabel = regexp.MustCompile(`<button[^>]*>([^<]*)`)
)

func (b *browser) submit(t *testing.T, f form) {
	t.Helper()
	action, _, values := b.fill(t, f)
	require.Equal(t, http.StatusOK, b.send(t, http.MethodPost, action, values), b.page)
}

// fill finds a form, and returns the values that it would send.
func (b *browser) fill(t *testing.T, f form) (action, markup string, values url.Values) {
	t.Helper()
	testkit.Await(t, "the button "+f.button, func() bool { // a page shows a placeholder until its counts are read
		if f.page != "" {
			require.Equal(t, http.StatusOK, b.send(t, http.MethodGet, f.page, nil), b.page)
		}
		for _, match := range postForm.FindAllStringSubmatch(b.page, -1) {
			markup, action = match[0], html.UnescapeString(match[1])
			if strings.HasPrefix(action, f.route) && strings.HasPrefix(buttonLabel.FindStringSubmatch(markup)[1], f.button) {
				return true
			}
		}
		return false
	})
	values, err := url.ParseQuery(f.typed)
	require.NoError(t, err)
	for _, field := range hiddenField.FindAllStringSubmatch(markup, -1) {
		values.Set(field[1], html.UnescapeString(field[2]))
	}
	return action, markup, values
}

func (b *browser) send(t *testing.T, method, address string, values url.Values) (status int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, b.base+strings.TrimPrefix(address, "./"), strings.NewReader(values.Encode()))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := b.client.Do(req)
	require.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	b.page = string(body)
	return resp.StatusCode
}
