// Command semel is the operator's tool for Semel. It migrates and purges the
// tables, manages dead letters, messages, calls and events, and runs the outbox
// relay. "semel -h" lists the commands.
//
// # Source files
//
// Files are named after commands. The file of a group, such as dlq.go, lists the
// group's commands with their functions, and holds the short ones. The others
// have their own file: "semel dlq replay" is dlqReplay in dlq_replay.go. Closely
// related commands share one, as jobs, stop and resume share dlq_jobs.go.
//
// The remaining files hold shared code:
//
//   - run.go: the tree of commands, and exit codes
//   - invocation.go, age.go, help.go, input.go: the command line, and the files that it names
//   - address.go, database.go, kafka.go, consumer.go: connections, and consumers' names
//   - decide.go, purge.go, operator.go: previews, -yes, and the audit record
//   - text.go, fit.go, json.go, message.go, content.go, progress.go, terminal_unix.go: output
//
// # Adding a flag
//
// A command declares its flags at the start of its function, before it parses the
// command line. For a flag of "semel dlq replay", edit dlqReplay, and add its test
// to dlq_replay_test.go. Flags that replay shares with discard are in dlq_bulk.go.
// Shells complete a new flag by themselves. They offer paths if its help text calls
// the value `file` or `folder`.
//
// The tests run the built program, through the functions in main_test.go. They
// compare its output with the files in testdata, and "go test -update" rewrites
// those files. help_test.go and run_test.go cover the help texts and the usage errors.
package main
