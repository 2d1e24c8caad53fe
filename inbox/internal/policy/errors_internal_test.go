package policy

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// Each line of the error table in docs/contributing/design.md has a row here, and the policy decides as its cells say.
func TestDecide_AsDocumented(t *testing.T) {
	t.Parallel()

	type results = []result.Result
	codes := func(codes ...string) (list results) {
		for _, code := range codes {
			list = append(list, result.Result{Err: pgError(code)})
		}
		return list
	}
	plain, b := errors.New("no"), breaker.New("invoices", breaker.Config{})
	busy := breaker.New("bank", breaker.Config{})
	lost := result.Result{Err: io.ErrUnexpectedEOF, ConnLost: true}
	tests := map[string]results{
		"shutdown or cancellation":                         {{Err: context.Canceled, Stopped: result.ErrDraining}},
		"open breaker":                                     {{Err: &breaker.OpenError{Breaker: b}}},
		"a provider's rate limit":                          {{Err: refusedFor(busy, 0)}, {Err: heldFor(busy, 0)}},
		"a silent server; the ledger's wait for a standby": {{Err: sqlstate.MarkOutage(durable.ErrUnconfirmed)}, {Err: primary.ErrSilent, Expired: true}},
		"any other after the timeout":                      {{Err: handler.Permanent(plain), Expired: true}, {Err: pgError("40001"), Expired: true}},
		"`handler.Permanent`":                              {{Err: handler.Permanent(plain)}},
		"40001, 40P01":                                     codes("40001", "40P01"),
		"55P03":                                            codes("55P03"),
		"57014; a timeout of pgx":                          codes("57014"),
		"53100: a full disk":                               codes("53100"),
		"a cancelled or failed wait for the standby":       {{Err: durable.ErrCancelled}, {Err: errors.Join(durable.ErrUnconfirmed, pgError("57014"))}},
		"lost connection; class 08, 53 (not 53400), 58; 57P01–03; 25006": append(codes("08006", "53200", "58030", "57P01", "57P02", "57P03", "25006"), lost),
		"42P05, 26000 behind a pooler":                                   {{Err: pooler.Explain(pgError("42P05"), true)}, {Err: pooler.Explain(pgError("26000"), true)}},
		"`handler.ErrCodec`":                                             {{Err: handler.ErrCodec}},
		"class 22, 54":                                                   codes("22021", "54000"),
		"other SQLSTATE":                                                 codes("53400", "23505", "42P05"),
		"other error":                                                    {{Err: plain}},
	}

	lines := errorTable(t)
	require.Len(t, lines, len(tests))
	for name, cells := range lines {
		require.Contains(t, tests, name)
		for _, r := range tests[name] {
			as := func(kind result.Kind, available Answer) string {
				r.Kind = kind
				return inWords(decideFully(t, History{}, r, Situation{Available: available, Breakers: map[*breaker.Breaker]Breaker{b: {Open: true}}}))
			}
			got := []string{as(result.HandlerFailed, Yes), as(result.EngineFailed, Yes), as(result.CommitFailed, Yes)}
			if down := as(result.HandlerFailed, No); down != got[0] {
				got[0] = down + " if the probe fails, else " + got[0]
			}
			if claim := as(result.ClaimFailed, Yes); claim != got[1] {
				got[1] = claim + " at the claim, else " + got[1]
			}
			for i, want := range cells {
				if want != "" && want != "still awaited" { // no attempt has such a result
					require.Equal(t, want, got[i], "%s, column %d: %v", name, i+1, r.Err)
				}
			}
		}
	}
}

// errorTable returns the cells of each line by its first cell.
func errorTable(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/contributing/design.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "| From COMMIT |\n|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	lines := map[string][]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		lines[cells[1]] = cells[2:5]
	}
	return lines
}

func inWords(a Action, h History) string {
	switch {
	case a.Kind == GiveBack:
		return "give back"
	case h.Plan.Work == result.DeadLetter:
		return "dead letter"
	case a.Failed:
		return "failed"
	case a.Note == Rerun:
		return "rerun"
	case h.inDoubt:
		return "in doubt"
	case a.Stalled, a.Kind == WaitFor && a.Breaker == nil:
		return "outage"
	case a.Kind == WaitFor, a.Kind == RetryInPlace, a.Kind == RetryHere:
		return "wait"
	}
	return "unknown"
}
