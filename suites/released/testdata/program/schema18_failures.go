package main

import (
	"context"
	"errors"
	"os"
	"os/exec"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// crashed is the exit status of a process that the message "fatal" has ended.
const crashed = 3

// newReports returns the consumer whose handler panics or ends the process. The key of a message chooses how.
func newReports(pool *pgxpool.Pool) *inbox.Inbox {
	h := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		switch string(msg.Key) {
		case "parse":
			parseReport()
		case "print":
			printReport()
		}
		os.Exit(crashed)
		return nil
	}
	return get(inbox.New(pool, "reports", h, inbox.Config{Retention: inbox.KeepForever, QuickAttempts: 1, Retry: inbox.Retry{Attempts: 1}}))
}

// The two panics have one text. Only the names of these functions separate their groups.

func parseReport() { panic("the report is empty") }
func printReport() { panic("the report is empty") }

func seedPanics(ctx context.Context, pool *pgxpool.Pool) {
	in := newReports(pool)
	expect(ctx, in, message("parse_0", "parse", good), handler.Dead)
	expect(ctx, in, message("print_0", "print", good), handler.Dead)
}

// verifyPanics checks that a new panic joins the stored group of its function.
func verifyPanics(ctx context.Context, pool *pgxpool.Pool) {
	expect(ctx, newReports(pool), message("parse_1", "parse", good), handler.Dead)
	groupOf := func(id string) string { return get(letters.GroupOf(ctx, pool, letterOf(ctx, pool, id))) }
	check(groupOf("parse_1") == groupOf("parse_0"), "two panics in one function are in different groups")
	check(groupOf("parse_1") != groupOf("print_0"), "panics in two functions are in one group")
}

func fatal() *handler.Message {
	msg := message("fatal", "fatal", good)
	msg.Origin.Redelivered = true
	return msg
}

// crash is a command that dies in a handler.
func crash(ctx context.Context, pool *pgxpool.Pool) {
	get(newReports(pool).Process(ctx, fatal()))
}

// seedCrashes lets a message end two processes, which leave their marks in the journal.
func seedCrashes(ctx context.Context, _ *pgxpool.Pool) {
	for range 2 {
		output, err := exec.CommandContext(ctx, get(os.Executable()), "crash").CombinedOutput()
		exit, ok := errors.AsType[*exec.ExitError](err)
		check(ok && exit.ExitCode() == crashed, "the process has not crashed: %v\n%s", err, output)
	}
}

// verifyCrashes checks that the message gets no further attempt, which would end this process.
func verifyCrashes(ctx context.Context, pool *pgxpool.Pool) {
	expect(ctx, newReports(pool), fatal(), handler.Dead)
}
