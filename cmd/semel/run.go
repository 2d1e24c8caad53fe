package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/redact"
)

// usageError reports an invalid command line. It gives exit code 2.
type usageError struct {
	// path names the command, such as "semel migrate".
	path string

	text string
}

func (e *usageError) Error() string {
	return fmt.Sprintf("%s\nRun \"%s -h\" for help.", e.text, e.path)
}

// exitCode returns 0 for success or requested help. It returns 2 for a usage error, or for a problem that
// check, doctor or erase has found, and 1 for other errors. Only erase has a code 3.
func exitCode(err error) int {
	var usage *usageError
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return 0
	case errors.Is(err, errKept):
		return 3
	case errors.As(err, &usage), isFinding(err):
		return 2
	}
	return 1
}

// isFinding reports whether err stands for a problem that check, doctor or erase has found. The command has
// already printed the details, so such an error only sets the exit code.
func isFinding(err error) bool {
	return errors.Is(err, errOver) || errors.Is(err, errProblem) || errors.Is(err, errRowsLeft) || errors.Is(err, errKept)
}

// command is a node in the tree of commands, such as "dlq" or its subcommand "list".
type command struct {
	name string

	// section is the heading under which the program's help lists the command.
	section section

	// synopsis follows the name in the usage line, and shows arguments and flags.
	synopsis string

	summary string

	// note is the help text after the flags, or after the commands of a group.
	note string

	// exits describes the exit codes that have no usual meaning in this command.
	exits exitCodes

	// A command has either group, its subcommands, or declare.
	group []command

	// declare adds the command's flags to c, and returns the function that runs the command.
	// It does nothing else, because help and completion call it too.
	declare func(c *invocation) runFunc
}

// runFunc runs a command whose command line is parsed.
type runFunc func(ctx context.Context) error

// asApplication is the help note of commands that change rows.
const asApplication = `This command modifies data, so the database role must have the application privileges. The
read-only operator privileges are not sufficient. See "semel migrate grants".`

const rootNote = `In a terminal, list commands truncate long values to fit the screen. If you redirect the output to
a pipe or a file, they print every value in full, so "semel dlq list | grep timeout" works as
expected. In redirected output, no column is padded to more than 120 characters. Columns might
change between releases, so use -json in scripts. If Semel cannot determine a count, it prints
"unknown" (null in JSON).

The show commands print only the first 16 KiB of a payload. With -json, they print the entire
payload in the payload or payload_base64 field.

When a command previews a change, it prints the same warnings as the web console. With -json,
these warnings are written to standard error.

In a terminal, imports, purges and restores display a progress bar on standard error. There is no
progress bar if you pass -json, set TERM=dumb or redirect standard error. In those cases, imports
and purges print a progress line every 10 seconds instead.

To stop a command immediately, send it a second SIGTERM at least 2 seconds after the first. A
second signal that arrives sooner is ignored, because it is common for a supervisor and a wrapper
script to both send SIGTERM.`

func root() command {
	return command{
		name: "semel", summary: "Manage Semel's tables, dead letters and outbox.", note: rootNote, group: commands(),
		exits: exitCodes{two: "the command line is invalid; for check, doctor and erase, code 2 instead means that a problem was found"},
	}
}

func commands() []command {
	return []command{
		{name: "status", section: looking, synopsis: " [flags]", summary: "Show an overview of issues, consumers and unpublished events.", note: statusNote, exits: statusCodes(), declare: status},
		{name: "show", section: looking, synopsis: " ID [flags]", summary: "Show what happened to a message, an event or a key, across all consumers.", note: historyNote, exits: historyCodes(), declare: showHistory},
		{name: "check", section: looking, synopsis: " [flags]", summary: "Check whether any action is required, and report the result as an exit code.", note: checkNote, exits: monitorCodes("no action is required, or no limit is exceeded", "action is required, or a limit is exceeded"), declare: check},
		{name: "doctor", section: looking, synopsis: " [flags]", summary: "Find settings that could cause lost or duplicate messages, and suggest fixes.", note: doctorNote, exits: monitorCodes("no problem was found; there may be warnings", "a problem was found"), declare: examine},
		{name: "console", section: looking, synopsis: " [flags]", summary: "Run the web console until interrupted.", note: consoleNote + probesNote, exits: serverCodes(), declare: serveConsole},
		{name: "audit", section: looking, summary: "Show the audit log of operator actions, including payload views.", group: auditCommands()},
		{name: "dlq", section: repairing, summary: "Manage dead letters: messages that could not be handled.", group: dlqCommands()},
		{name: "inbox", section: repairing, summary: "Manage messages waiting in the inbox, and the ids of processed messages.", group: inboxCommands()},
		{name: "outbox", section: repairing, summary: "Manage the events in the outbox.", group: outboxCommands()},
		{name: "calls", section: repairing, summary: "Inspect external calls and resolve those with an unknown outcome.", group: callsCommands()},
		{name: "consumer", section: repairing, summary: "List, pause, resume, retire and split consumers.", group: consumerCommands()},
		{name: "recover", section: repairing, synopsis: " [-yes | -accept] [flags]", summary: "Show commits lost in a failover or restore, and reprocess the affected messages.", note: recoverNote, exits: recoverCodes(), declare: recoverLosses},
		{name: "erase", section: repairing, synopsis: " -key KEY | -text TEXT [flags]", summary: "Erase one person's data from Semel's tables.", note: eraseNote, exits: eraseCodes(), declare: erase},
		{name: "migrate", section: settingUp, summary: "Create and migrate Semel's tables.", group: migrateCommands()},
		{name: "import", section: settingUp, synopsis: " -from TABLE -id COLUMN -consumer NAME [flags]", summary: "Import the ids of previously processed messages from your own table.", note: importNote, declare: importIDs},
		{name: "relay", section: settingUp, synopsis: " -kafka BROKERS | -amqp URL | -http URL [flags]", summary: "Publish outbox events until interrupted.", note: relayNote + kafkaNote + probesNote, exits: serverCodes(), declare: relay},
		{name: "passwd", section: settingUp, synopsis: " NAME [flags]", summary: "Hash a password and print an entry for the console's users file.", note: passwdNote, declare: passwd},
		{name: "completion", section: settingUp, summary: "Print a shell completion script for commands and flags.", note: completionNote, group: completionCommands()},
		{name: "version", section: settingUp, synopsis: " [flags]", summary: "Print the program version and its schema version.", note: versionNote, declare: printVersion},
	}
}

// run executes the command in args and writes its results to stdout. It prints
// an error to stderr before returning it.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	if len(args) > 0 && args[0] == completeRequest {
		complete(ctx, args[1:], stdout)
		return nil
	}
	if len(args) > 0 && (args[0] == "-version" || args[0] == "--version") {
		args = append([]string{"version"}, args[1:]...)
	}
	err := root().run(ctx, "semel", args, stdout, stderr)
	if err != nil && !errors.Is(err, flag.ErrHelp) && !isFinding(err) {
		fmt.Fprintf(stderr, "semel: %s\n", display.Escape(redact.Text(err)))
	}
	return err
}

// run follows args down the tree of commands, and executes the command that they name. path is the command
// line up to c, such as "semel dlq".
func (c command) run(ctx context.Context, path string, args []string, stdout, stderr io.Writer) error {
	if c.group == nil {
		return c.execute(ctx, newInvocation(path, stdout, stderr), args)
	}
	if len(args) == 0 {
		return &usageError{path, path + " needs a command: " + c.names()}
	}
	switch args[0] {
	case "-h", "-help", "--help", "help":
		return c.helpFor(path, args[1:], stdout)
	}
	sub, err := c.find(path, args[0])
	if err != nil {
		return err
	}
	return sub.run(ctx, path+" "+sub.name, args[1:], stdout, stderr)
}

// execute runs a command that is not a group.
func (c command) execute(ctx context.Context, in *invocation, args []string) error {
	run := c.declare(in)
	err := in.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		c.help(in.path, in.stdout)
	}
	if err == nil {
		err = run(ctx)
	}
	if usage, ok := errors.AsType[*usageError](err); ok && c.exits.twoIsFinding {
		return errors.New(usage.Error()) // without its type, the error gives exit code 1 instead of 2
	}
	return err
}

// declared returns an invocation with the flags of c, for help and completion.
func (c command) declared() *invocation {
	in := newInvocation(c.name, io.Discard, io.Discard)
	c.declare(in)
	return in
}

// find returns the subcommand of this name, or a usage error.
func (c command) find(path, name string) (command, error) {
	for _, sub := range c.group {
		if sub.name == name {
			return sub, nil
		}
	}
	text := fmt.Sprintf("%s has no command %q; its commands are: %s", path, input.Masked(name), c.names())
	if similar := c.similarTo(path, name); len(similar) > 0 {
		text += "\nDid you mean this?\n  " + strings.Join(similar, "\n  ")
	}
	return command{}, &usageError{path, text}
}

func (c command) names() string {
	var names []string
	for _, sub := range c.group {
		names = append(names, sub.name)
	}
	return strings.Join(names, ", ")
}
