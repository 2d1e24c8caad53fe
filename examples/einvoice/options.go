package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
)

const usage = `An ERP confirms orders, and each becomes an invoice at an external provider. The
provider times out after doing the work, resets connections, goes down for
maintenance and rejects invalid documents. The calling processes are killed.
Each order gets one invoice or becomes a dead letter.

  go run ./examples/einvoice [flags]

It takes about 25 seconds.

` + example.Needs + `
The last line is RESULT orders=N invoices=N missing=0 lost=0 doubled=0 dead=N
attempts_in_outage=0. Orders are counted from the input, invoices and doubled
from the providers' ledger files, and the rest from the tables. The exit status
is 1 if anything is missing, lost or doubled or the run fails, and 2 for invalid
flags.
`

// Values of -variant. The first two are also provider names. Provider "query"
// has no idempotency keys and must be queried before each call.
const (
	variantQuery = "query"
	variantKeys  = "keys"
	variantBoth  = "both"
)

// options are the flags.
type options struct {
	example.Options
	input       string
	orders      int
	variant     string
	maintenance time.Duration
}

func parseOptions(args []string, out io.Writer) (o options, err error) {
	variants := []string{variantBoth, variantQuery, variantKeys}
	flags := o.Flags("einvoice", usage)
	flags.StringVar(&o.input, "input", "", "read orders from `FILE`, - for standard input, instead of generating them: JSON Lines\n"+
		"{\"id\": text, \"customer\": text, \"tax_number\": text, \"amount\": cents, \"card\": \"declined\" or nothing}")
	flags.IntVar(&o.orders, "n", 240, "number of orders to generate, 1 to 10000; 20 are confirmed per second")
	flags.StringVar(&o.variant, "variant", variantBoth, "the `provider`: query (without idempotency keys), keys (with them), both (by the customer's country)")
	flags.DurationVar(&o.maintenance, "maintenance", 5*time.Second, "how long the providers are down, 2s to 10m")
	if err := flags.Parse(args, out); err != nil {
		return o, err
	}
	if !slices.Contains(variants, o.variant) {
		err = fmt.Errorf("-variant is %q, it must be one of %s: %w", o.variant, strings.Join(variants, ", "), example.ErrUsage)
	}
	return o, errors.Join(err,
		example.Between("n", o.orders, 1, 10_000),
		example.Between("maintenance", o.maintenance, 2*time.Second, 10*time.Minute),
	)
}
