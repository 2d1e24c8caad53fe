package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"

	"github.com/semel-go/semel/schema"
)

// invocation is one command with its command line.
type invocation struct {
	cmd    command
	path   string
	args   []string
	stdout io.Writer

	// stderr receives progress and logs, so that stdout holds only results.
	stderr io.Writer

	flags    *flag.FlagSet
	schema   string
	database string

	// needsNoYes is set by a command that changes rows without -yes.
	needsNoYes bool
}

// newInvocation registers the flag that all commands share. A command adds its
// own flags and then calls parse.
func newInvocation(cmd command, path string, args []string, stdout, stderr io.Writer) *invocation {
	c := &invocation{cmd: cmd, path: path, args: args, stdout: stdout, stderr: stderr, flags: flag.NewFlagSet(path, flag.ContinueOnError)}
	c.flags.SetOutput(io.Discard)
	c.flags.StringVar(&c.schema, "schema", schema.Default, "`name` of the schema that holds the tables")
	return c
}

// parse reads the command line. Flags may precede or follow arguments.
func (c *invocation) parse() (arguments []string, err error) {
	for args := c.args; ; args = c.flags.Args()[1:] {
		err := c.flags.Parse(args)
		if errors.Is(err, flag.ErrHelp) {
			c.help()
			return nil, err
		}
		if err != nil {
			return nil, c.usage("%s", masked(err.Error())) // it quotes the argument
		}
		if c.flags.NArg() == 0 {
			break
		}
		arguments = append(arguments, c.flags.Arg(0))
	}
	if err := schema.CheckName(c.schema); err != nil {
		return nil, c.usage("%s", err)
	}
	return arguments, nil
}

// parseNoArguments is for commands that have only flags.
func (c *invocation) parseNoArguments() error {
	arguments, err := c.parse()
	if err == nil && len(arguments) > 0 {
		err = c.usage("%s takes no argument, but got %q", c.path, masked(arguments[0]))
	}
	return err
}

// givenFlags returns the names of the flags on the parsed command line. It tells
// an omitted flag from one that has its default value.
func (c *invocation) givenFlags() map[string]bool {
	given := map[string]bool{}
	c.flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	return given
}

// changesRows reports whether the parsed command line asks for a change.
func (c *invocation) changesRows() bool {
	yes := c.flags.Lookup("yes")
	return c.needsNoYes || yes != nil && yes.Value.String() == "true"
}

// masked truncates an argument that could contain a password, for use in
// errors.
func masked(argument string) string {
	if found := beforeSecret.FindString(argument); found != "" {
		return found + "..."
	}
	return argument
}

// beforeSecret matches a text up to the first place where a password may follow.
var beforeSecret = regexp.MustCompile(`(?is)^.*?(?:://|password|pwd=)`)

func (c *invocation) usage(format string, args ...any) error {
	return &usageError{c.path, fmt.Sprintf(format, args...)}
}

// allStates is the -state value that disables the filter.
const allStates = "all"
