package main

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/internal/testkit/provider"
)

// report prints the providers' ledgers, the order outcomes and the RESULT line.
func (r *run) report(ctx context.Context) error {
	res := result{attemptsInOutage: r.attemptsInOutage}
	r.providers.stop() // late work counts too
	ledgers, err := r.providers.entries()
	if err != nil {
		return err
	}
	if err := storeEffects(ctx, r.Pool, ledgers); err != nil {
		return err
	}
	res.counts, err = countOrders(ctx, r.Pool, r.Schema, r.orders)
	if err != nil {
		return err
	}
	letters, err := dlq.NewStore(r.Schema).List(ctx, r.Pool, dlq.Filter{State: dlq.Open})
	if err != nil {
		return err
	}

	fmt.Fprintln(r.Out, "\nProvider ledgers")
	for _, a := range r.providers.accounts {
		r.printProvider(a, ledgers[a.Name])
	}
	r.Table("Order outcomes",
		example.Count(res.orders, "orders"),
		example.Count(res.invoices, "have an invoice"),
		example.Count(res.notes, "were cancelled after a failed payment and also have a credit note"),
		example.Count(res.repeated, "documents took more than one call"),
		example.Count(r.kills, "senders killed with SIGKILL"),
		example.Count(res.dead, "dead letters waiting for an operator"),
		example.Count(r.attemptsInOutage, "attempts were spent on the maintenance"),
		example.Count(res.missing, "missing"),
		example.Count(res.lost, "lost"),
		example.Count(res.doubled, "doubled"),
	)
	r.printLetters(letters)
	return r.Conclude(ctx, res)
}

// printProvider prints the calls, effects and faults of one provider.
func (r *run) printProvider(a account, entries []provider.Entry) {
	kinds, faults := map[provider.Kind]int{}, map[provider.Fault]int{}
	for _, e := range entries {
		kinds[e.Kind]++
		faults[e.Fault]++
	}
	keys := "no idempotency keys"
	if a.Keys {
		keys = "idempotency keys"
	}
	fmt.Fprintf(r.Out, "  %s, which has %s: %d calls and %d queries, %d effects, %d crashes\n    faults:", a.Name, keys,
		kinds[provider.Called], kinds[provider.Asked], kinds[provider.Made], r.providers.keepers[a.Name].Deaths())
	for _, fault := range append(provider.AllFaults(), provider.Maintenance, provider.Unauthorized, provider.RateLimited) {
		if n := faults[fault]; n > 0 {
			fmt.Fprintf(r.Out, " %s %d", fault, n)
		}
	}
	fmt.Fprintln(r.Out)
}

// printLetters prints dead letters like "semel dlq list".
func (r *run) printLetters(letters []dlq.Letter) {
	if len(letters) == 0 {
		return
	}
	fmt.Fprintln(r.Out, "\nDead letters")
	w := tabwriter.NewWriter(r.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  ID\tMESSAGE\tREASON\tATTEMPTS\tCORRELATION\tOWNER\tCONSUMER\tERROR")
	for _, l := range letters {
		text := strings.Join(strings.Fields(strings.Join(l.Errors[:min(1, len(l.Errors))], "")), " ")
		fmt.Fprintf(w, "  %d\t%s\t%s\t%d\t%s\t%s\t%s\t%.110s\n", l.ID, l.Message.ID, l.Reason, l.Attempts, l.Message.CorrelationID, l.Owner, l.Consumer, text)
	}
	_ = w.Flush()
}
