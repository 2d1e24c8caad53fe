package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"strings"
)

// exitCodes describes the exit codes 0, 1 and 2 in a help text. An empty field has the usual meaning.
type exitCodes struct{ zero, one, two string }

// monitorCodes returns the exit codes of a command whose code 2 is reserved for a finding.
func monitorCodes(zero, two string) exitCodes {
	return exitCodes{zero, "the command line is invalid, or a check could not run", two}
}

// serverCodes returns the exit codes of a command that runs until it is interrupted.
func serverCodes() exitCodes {
	return exitCodes{zero: "it has shut down after SIGINT or SIGTERM", one: "it could not start, or an error has stopped it"}
}

func (e exitCodes) print(w io.Writer) {
	fmt.Fprintf(w, "\nExit codes:\n  0  %s\n  1  %s\n  2  %s\n",
		cmp.Or(e.zero, "success"), cmp.Or(e.one, "the command failed or was interrupted"), cmp.Or(e.two, "the command line is invalid"))
}

// helpFor prints the help of the subcommand that names lead to. It ignores flags and a
// command's arguments, so that "help" before a whole command line never runs that command.
func (c command) helpFor(ctx context.Context, path string, names []string, stdout, stderr io.Writer) error {
	switch {
	case c.group == nil:
		return c.run(ctx, path, []string{"-h"}, stdout, stderr)
	case len(names) == 0 || names[0] == "help" || strings.HasPrefix(names[0], "-"):
		c.help(path, stdout)
		return flag.ErrHelp
	}
	sub, err := c.find(path, names[0])
	if err != nil {
		return err
	}
	return sub.helpFor(ctx, path+" "+sub.name, names[1:], stdout, stderr)
}

// help prints the help of a group.
func (c command) help(path string, w io.Writer) {
	fmt.Fprintf(w, "%s\n\nUsage: %s COMMAND\n\n", c.summary, path)
	width := 0
	for _, sub := range c.group {
		width = max(width, len(sub.name))
	}
	for _, sub := range c.group {
		fmt.Fprintf(w, "  %-*s  %s\n", width, sub.name, sub.summary)
	}
	c.exits.print(w)
	fmt.Fprintf(w, "\nRun \"%s COMMAND -h\" for more.\n", path)
}

// help prints the help of an action, which has declared its flags by now.
func (c *invocation) help() {
	fmt.Fprintf(c.stdout, "%s\n\nUsage: %s%s\n\n", c.cmd.summary, c.path, c.cmd.synopsis)
	c.flags.SetOutput(c.stdout)
	c.flags.PrintDefaults()
	if c.cmd.note != "" {
		fmt.Fprintf(c.stdout, "\n%s\n", c.cmd.note)
	}
	exits := c.cmd.exits
	if c.flags.Lookup("yes") != nil {
		exits.one = cmp.Or(exits.one, "-yes is missing, a part of the change was not made, or the command failed or was interrupted")
	}
	exits.print(c.stdout)
}
