package main

import (
	"io"

	"github.com/semel-go/semel/examples/internal/example"
)

const usage = `Partners put orders into a folder as EDIFACT interchanges. Some are duplicates
and some are invalid. An intake turns each order into a row and an event, or
refuses it. The ERP, the warehouse and a notifier each handle every order once,
although processes are killed.

  go run ./examples/orders [flags]

It takes about 25 seconds.

` + example.Needs + `
The last line is RESULT interchanges=N accepted=N refused=N orders=N erp=N
warehouse=N notified=N lost=0 doubled=0. Interchanges are counted from the
input, the rest from the tables. The exit status is 1 if anything is lost or
doubled or the run fails, and 2 for invalid flags.
`

// options are the flags.
type options struct {
	example.Options
	input        string
	interchanges int
	lenient      bool
}

func parseOptions(args []string, out io.Writer) (o options, err error) {
	flags := o.Flags("orders", usage)
	flags.StringVar(&o.input, "input", "", "read interchanges from `FILE`, or from all files of a folder, instead of generating them")
	flags.IntVar(&o.interchanges, "n", 300, "number of valid interchanges to generate, 1 to 100000; 25 are delivered per second")
	flags.BoolVar(&o.lenient, "lenient", false, "accept a wrong segment count (UNT) and undeclared non-ASCII characters, with a warning")
	if err := flags.Parse(args, out); err != nil {
		return o, err
	}
	return o, example.Between("n", o.interchanges, 1, 100_000)
}
