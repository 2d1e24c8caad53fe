package main

import (
	"errors"
	"io"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
)

const name = "ledger"

const usage = `A ledger books postings. Each adds an entry to two accounts, advances an order,
and writes three events in the same transaction. Several relay processes share
the outbox and publish the events. At the end, the topic is compared with the
tables.

  go run ./examples/ledger [flags]

It takes a little more than a minute (-for). Postings arrive at a fixed rate,
even if the writer falls behind. The writer waits up to 10 ms for -batch
postings and books them in one transaction.

` + example.Needs + `
The last line is RESULT offered=N achieved=N send_success=N send_fail=N
lag_p99_ms=N lost=0 doubled=0. Offered and achieved are events per second;
achieved counts published events over the publishing time. send_success counts
published events, and send_fail counts attempts that failed or could not reach
the broker. lag_p99_ms is the 99th percentile of the time from writing an event
to marking it as published. If achieved is below offered, the report names the
bottleneck.

The exit status is 1 if anything is lost, doubled or out of order, the ledger
does not balance, or the run fails. It is 2 for invalid flags.
`

// options are the flags.
type options struct {
	example.Options

	// rate is the number of events per second.
	rate   int
	length time.Duration
	relays int
	// batch is the number of postings in one transaction.
	batch int
	kill  bool
}

func parseOptions(args []string, out io.Writer) (options, error) {
	var o options
	flags := o.Flags(name, usage)
	flags.IntVar(&o.rate, "rate", 6500, "`number` of events offered per second, 30 to 100000")
	flags.DurationVar(&o.length, "for", time.Minute, "duration of the load, 1s to 1h")
	flags.IntVar(&o.relays, "relays", 3, "how many relays share the work, 1 to 16")
	flags.IntVar(&o.batch, "batch", 10, "how many postings one transaction books at most, 1 to 1000")
	flags.BoolVar(&o.kill, "kill", false, "kill a relay with SIGKILL halfway through: its events wait until its lease expires")
	if err := flags.Parse(args, out); err != nil {
		return o, err
	}
	return o, errors.Join(
		example.Between("rate", o.rate, 30, 100_000),
		example.Between("for", o.length, time.Second, time.Hour),
		example.Between("relays", o.relays, 1, 16),
		example.Between("batch", o.batch, 1, 1000),
	)
}
