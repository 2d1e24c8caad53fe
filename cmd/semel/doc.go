// Command semel is the operator's tool for Semel. It migrates and purges the tables, manages dead
// letters, messages, calls and events, and runs the outbox relay and the console.
//
// "semel -h" lists the commands, and "semel help COMMAND" explains one of them. The same texts are
// in docs/reference/commands.md. The rest of this comment is for contributors.
//
// # Source files
//
// Each command of "semel -h" has a file with its name, such as doctor.go. The file of
// a group, such as dlq.go, begins with the list of its commands and their functions.
// A large group has more files with the same prefix, such as dlq_jobs.go.
//
// The remaining files hold what the groups share:
//
//   - run.go, help.go: the tree of commands, exit codes and help texts
//   - invocation.go: the command line
//   - database.go: the connection to PostgreSQL
//   - decide.go, purge.go: previews, -yes and -by; the changes are in internal/operator/actions
//   - message.go: a message with its headers and payload, as text and as JSON
//   - monitor.go: the probes and metrics of the relay and the console
//
// Three packages under internal know no command:
//
//   - input reads addresses, files and passwords
//   - output prints tables, text, JSON and progress
//   - kafkaconn has the flags for Kafka's brokers, TLS and login
//
// # A command
//
// A command is a function that declares its flags, and returns the function that runs
// it. Help and completion call only the outer function, so it must have no other effect.
//
//	func dlqShow(c *invocation) runFunc {
//		c.needsDatabase()
//		c.takesArguments()
//		asJSON := c.flags.Bool("json", false, "print JSON")
//		return func(ctx context.Context) error {
//			// The command line is parsed: use *asJSON and c.args.
//		}
//	}
//
// Whatever an operator must know beyond the flags belongs in the [command]'s note, which ends up in
// its help. A test generates docs/reference/commands.md from the help texts.
//
// A helper of one group is a function in that group's files, not a method of invocation.
//
// Shells complete a new flag by themselves. They offer paths if its help text calls
// the value `file` or `folder`. For -consumer they offer the names of consumers.
// Declare a flag's fixed values with c.offer.
//
// # Tests
//
// The tests run the built program, through the functions in main_test.go. They
// compare its output with the files in testdata, and "SEMEL_TESTS=slow go test -update"
// rewrites those files. help_test.go and run_test.go cover the help texts and the usage errors.
package main
