package example

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"time"
)

// ErrUsage is wrapped by errors for invalid flags.
var ErrUsage = errors.New("see -h")

// Needs is the help text about the required services.
const Needs = `Nothing needs to be installed. Set $DATABASE_URL to use your own PostgreSQL.
Otherwise the example starts an installed one or downloads one (about 15 MB,
once). Set $KAFKA_BROKERS (host:port,host:port) to use your own Kafka instead of
an in-process one. The example removes its schema and topic at the end.
`

// Options are the flags that all examples have.
type Options struct {
	Keep    bool
	Verbose bool
}

// Flags is the flag set of an example. Add the example's own flags before
// parsing.
type Flags struct {
	*flag.FlagSet
	usage string
}

// Flags returns a flag set that parses the common flags into o. With -h, usage
// is printed before the list of flags.
func (o *Options) Flags(name, usage string) Flags {
	f := Flags{flag.NewFlagSet(name, flag.ContinueOnError), usage}
	f.SetOutput(io.Discard)
	f.BoolVar(&o.Keep, "keep", false, "keep the tables for inspection; an embedded PostgreSQL runs until Ctrl-C")
	f.BoolVar(&o.Verbose, "v", false, "print the logs of child processes")
	return f
}

// Parse parses the flags. With -h it prints the help to out and returns
// [flag.ErrHelp].
func (f Flags) Parse(args []string, out io.Writer) error {
	err := f.FlagSet.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintln(out, f.usage)
		f.SetOutput(out)
		f.PrintDefaults()
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", err, ErrUsage)
	case f.NArg() > 0:
		return fmt.Errorf("unknown argument %q: %w", f.Arg(0), ErrUsage)
	}
	return nil
}

// Between returns an error that wraps [ErrUsage] unless low <= value <= high.
func Between[T int | time.Duration](name string, value, low, high T) error {
	if value < low || value > high {
		return fmt.Errorf("-%s is %v, it must be between %v and %v: %w", name, value, low, high, ErrUsage)
	}
	return nil
}
