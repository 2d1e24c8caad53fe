package main

import (
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// section is a heading in the output of "semel -h". Subcommands, such as those of "semel dlq", have none.
type section string

const (
	looking   section = "Inspect"
	repairing section = "Manage and repair"
	settingUp section = "Set up and run"
)

// exitCodes describes a command's exit codes in its help text. An empty field gets the usual text; see print.
type exitCodes struct {
	zero, one, two string

	// three is empty unless the command has that code.
	three string

	// twoIsFinding reserves code 2 for a finding: a problem that the command has looked for and found.
	// An invalid command line then gives 1.
	twoIsFinding bool
}

// monitorCodes returns the exit codes of a command whose code 2 is reserved for a finding.
func monitorCodes(zero, two string) exitCodes {
	return exitCodes{zero: zero, one: "the command line is invalid, or a check could not run", two: two, twoIsFinding: true}
}

// serverCodes returns the exit codes of a command that runs until it is interrupted.
func serverCodes() exitCodes {
	return exitCodes{zero: "the command shut down after SIGINT or SIGTERM", one: "the command failed to start, or stopped because of an error"}
}

func (e exitCodes) print(w io.Writer) {
	fmt.Fprintf(w, "\nExit codes:\n  0  %s\n  1  %s\n  2  %s\n",
		cmp.Or(e.zero, "success"), cmp.Or(e.one, "the command failed or was interrupted"), cmp.Or(e.two, "the command line is invalid"))
	if e.three != "" {
		fmt.Fprintf(w, "  3  %s\n", e.three)
	}
}

// helpFor follows the words in names down the tree of commands, and prints the help of the command that it
// reaches. It ignores flags and a command's arguments, so that "help" may stand before a whole command line.
// It returns [flag.ErrHelp] after it has printed the help.
func (c command) helpFor(path string, names []string, w io.Writer) error {
	if c.group == nil || len(names) == 0 || names[0] == "help" || strings.HasPrefix(names[0], "-") {
		c.help(path, w)
		return flag.ErrHelp
	}
	sub, err := c.find(path, names[0])
	if err != nil {
		return err
	}
	return sub.helpFor(path+" "+sub.name, names[1:], w)
}

func (c command) help(path string, w io.Writer) {
	if c.group != nil {
		c.groupHelp(path, w)
		return
	}
	fmt.Fprintf(w, "%s\n\nUsage: %s%s\n\n", c.summary, path, c.synopsis)
	flags := c.declared().flags
	flags.SetOutput(w)
	flags.PrintDefaults()
	if c.note != "" {
		fmt.Fprintf(w, "\n%s\n", c.note)
	}
	printExamples(w, path)
	exits := c.exits
	if flags.Lookup("yes") != nil {
		exits.one = cmp.Or(exits.one, "-yes is missing, the change was incomplete, or the command failed or was interrupted")
	}
	exits.print(w)
}

func (c command) groupHelp(path string, w io.Writer) {
	fmt.Fprintf(w, "%s\n\nUsage: %s COMMAND\n", c.summary, path)
	width := 0
	for _, sub := range c.group {
		width = max(width, len(sub.name))
	}
	for i, sub := range c.group {
		if i == 0 || sub.section != c.group[i-1].section {
			fmt.Fprintf(w, "\n%s:\n", cmp.Or(sub.section, "Commands"))
		}
		fmt.Fprintf(w, "  %-*s  %s\n", width, sub.name, sub.summary)
	}
	if c.note != "" {
		fmt.Fprintf(w, "\n%s\n", c.note)
	}
	printExamples(w, path)
	c.exits.print(w)
	fmt.Fprintf(w, "\nRun \"%s COMMAND -h\" for more information.\n", path)
}

// examples has a command line on each line. None has -yes, so a command that needs -yes only shows its plan
// if a user copies the example.
//
//go:embed help_examples.txt
var examples string

// printExamples prints the first examples of a command or a group.
func printExamples(w io.Writer, path string) {
	const shown = 3
	own := slices.DeleteFunc(strings.Split(examples, "\n"), func(line string) bool { return !strings.HasPrefix(line+" ", path+" ") })
	fmt.Fprintf(w, "\nExamples:\n  %s\n", strings.Join(own[:min(len(own), shown)], "\n  "))
}
