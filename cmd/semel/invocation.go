package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/schema"
)

// invocation is one run of a command. It holds only what the groups of commands share:
// the command line, the output, and the way to the database.
type invocation struct {
	// path names the command, such as "semel dlq list".
	path string

	stdout io.Writer

	// stderr receives progress and logs, so that stdout holds only results.
	stderr io.Writer

	flags    *flag.FlagSet
	schema   string
	database string

	// databaseFlag names the flag that has set database, if that is not -database.
	databaseFlag string

	// args holds the arguments that are not flags. It is empty unless hasArguments is set.
	args         []string
	hasArguments bool

	// argumentIsConsumer makes a shell complete the argument with the names of consumers.
	argumentIsConsumer bool

	// offers holds the fixed values that a shell completes, by the name of their flag.
	offers map[string][]string

	// needsNoYes is set by a command that changes rows without -yes, so that changesRows is true for it too.
	needsNoYes bool
}

// newInvocation returns an invocation with -schema, the one flag that all commands share.
func newInvocation(path string, stdout, stderr io.Writer) *invocation {
	c := &invocation{path: path, stdout: stdout, stderr: stderr, flags: flag.NewFlagSet(path, flag.ContinueOnError), offers: map[string][]string{}}
	c.flags.SetOutput(io.Discard)
	c.flags.StringVar(&c.schema, "schema", schema.Default, "`name` of the schema that contains Semel's tables")
	return c
}

// takesArguments declares that the command accepts arguments beside its flags.
func (c *invocation) takesArguments() { c.hasArguments = true }

// takesConsumer declares that the command's one argument is the name of a consumer.
func (c *invocation) takesConsumer() { c.hasArguments, c.argumentIsConsumer = true, true }

// offer declares the values that a shell completes for a flag. It does not limit the flag to them.
func (c *invocation) offer(flagName string, values ...string) { c.offers[flagName] = values }

// parse reads the command line. Flags may precede or follow arguments.
func (c *invocation) parse(words []string) error {
	// Package flag stops at the first argument. So the loop takes that argument, and parses the rest again.
	for ; ; words = c.flags.Args()[1:] {
		err := c.flags.Parse(words)
		if errors.Is(err, flag.ErrHelp) {
			return err
		}
		if err != nil {
			return c.usage("%s", input.Masked(err.Error())) // the error quotes a word, which may hold a password
		}
		if c.flags.NArg() == 0 {
			break
		}
		c.args = append(c.args, c.flags.Arg(0))
	}
	if err := schema.CheckName(c.schema); err != nil {
		return c.usage("%s", err)
	}
	if len(c.args) > 0 && !c.hasArguments {
		return c.usage("%s takes no argument, but got %q", c.path, input.Masked(c.args[0]))
	}
	return nil
}

// givenFlags returns the names of the flags on the parsed command line. It tells
// an omitted flag from one that has its default value.
func (c *invocation) givenFlags() map[string]bool {
	given := map[string]bool{}
	c.flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	return given
}

// changesRows reports whether the parsed command line asks for a change. If so, withDatabase waits for a
// synchronous standby after the command.
func (c *invocation) changesRows() bool {
	yes := c.flags.Lookup("yes")
	return c.needsNoYes || yes != nil && yes.Value.String() == "true"
}

func (c *invocation) usage(format string, args ...any) error {
	return &usageError{c.path, fmt.Sprintf(format, args...)}
}

// allStates is the -state value that disables the filter.
const allStates = "all"

// progressBar returns the progress display of a command. With -json, it draws no bar, even on a terminal.
func (c *invocation) progressBar(asJSON bool) *output.Progress {
	p := output.NewProgress(c.stderr)
	if asJSON {
		p.HideBar()
	}
	return p
}

// age is a duration flag that also accepts days, as in 14d.
type age time.Duration

// Set implements [flag.Value].
func (a *age) Set(text string) error {
	var d time.Duration
	var err error
	if days, ok := strings.CutSuffix(text, "d"); ok {
		var n uint64
		n, err = strconv.ParseUint(days, 10, 16)
		if err == nil {
			d = time.Duration(n) * 24 * time.Hour
		}
	} else {
		d, err = time.ParseDuration(text)
	}
	if err != nil || d < 0 {
		return errors.New("must be a duration such as 10m, 36h or 14d")
	}
	*a = age(d)
	return nil
}

// String implements [flag.Value].
func (a *age) String() string { return output.Age(time.Duration(*a)) }
