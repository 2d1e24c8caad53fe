package main

import (
	"errors"
	"io"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
)

const usage = `Reviewers approve merchants. Two consumers, provisioning and the search index,
must handle each approval once. Meanwhile the broker is unavailable and the
relays are killed.

  go run ./examples/merchants [flags]

It takes about 45 seconds, including a broker outage of 30 seconds (-down).

` + example.Needs + `
The last line is counted from the tables and the topic: RESULT approvals=N
p99_ms=N broker_down_s=N published=N configs=N indexed=N lost=0 doubled=0. The
exit status is 1 if anything is lost or doubled or the run fails, and 2 for
invalid flags.
`

// options are the flags.
type options struct {
	example.Options
	down time.Duration
	rate int
}

func parseOptions(args []string, out io.Writer) (o options, err error) {
	flags := o.Flags("merchants", usage)
	flags.DurationVar(&o.down, "down", 30*time.Second, "duration of the broker outage, 1s to 10m")
	flags.IntVar(&o.rate, "rate", 20, "`number` of merchants reviewed per second, 1 to 200")
	if err := flags.Parse(args, out); err != nil {
		return o, err
	}
	return o, errors.Join(
		example.Between("down", o.down, time.Second, 10*time.Minute),
		example.Between("rate", o.rate, 1, 200),
	)
}
