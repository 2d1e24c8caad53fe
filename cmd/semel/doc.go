// Command semel is the operator's tool for Semel. It migrates and purges the
// tables, manages dead letters, messages, calls and events, and runs the outbox
// relay. "semel -h" lists the commands. The sections before "Source files" have
// details for operators, and the others are for contributors.
//
// # Output
//
// In a terminal, lists cut long texts to fit the line. In a pipe or a file they print them whole,
// so "semel dlq list | grep timeout" works. A column is padded to at most 120 characters there.
// The columns may change between releases, so a script should read -json.
// The show commands cut a payload after 16 KiB.
// With -json they print all its bytes, as payload or as payload_base64.
//
// A count that Semel cannot know is "unknown", and null in JSON. "semel status" exits with 1 if
// it could not read everything. With -json, it also counts each consumer's stored messages by state.
// With limits and -json, "semel check" prints each value beside its limit.
// "semel outbox status" omits the number of all events if the table exceeds 256 MB.
//
// In "semel consumer list", STATE tells whether an operator has paused a consumer, and CONDITION
// whether the consumer runs. STATE can also be self-paused. The consumer has then paused itself, for
// example after lost commits, and "semel consumer resume" does not end that pause.
//
// In a terminal, imports, purges and restores draw a progress bar on standard error. With -json,
// TERM=dumb or a redirected standard error, imports and purges print a line every 10 seconds instead.
// The relay and the console log JSON to standard error, with durations in nanoseconds.
// "semel version" prints the tag or the commit of the build, with +dirty if its clone had changes.
//
// # Completion
//
// Add one of these lines to ~/.bashrc, to ~/.zshrc after compinit, or to ~/.config/fish/config.fish:
//
//	eval "$(semel completion bash)"
//	source <(semel completion zsh)
//	semel completion fish | source
//
// For a consumer's name, completion reads the database in $DATABASE_URL, or the one that -database
// names earlier in the line. It connects to nothing else. If that fails or takes more than a
// second, it offers no names. It also omits names that would need quotes.
//
// # Dead letters
//
// "semel dlq show" prints these lines among others:
//
//   - attempts: all failed attempts, including those of replays. For a parked message,
//     "semel inbox list" shows too few.
//   - deliveries: how often the message has arrived. Semel counts that only for mismatch and bad_id.
//   - dedup id: the UUID under which the tables store the message's id.
//   - errors, outermost first: the last attempt's error, and the errors that it wraps.
//
// "semel dlq list" is ordered by ID, so a failed replay does not move a letter. In "semel dlq groups",
// a group has a rate if it grows by more than one letter a minute, and got a new letter in the last minute.
// Any other group is "recent" if one of its letters has failed in the last five minutes, and otherwise "quiet".
//
// A preview ends with the same warnings as the console's form. With -json they go to standard error.
// "semel dlq edit" warns of an empty payload, of invalid JSON in a JSON message, and of a call that
// the message has already completed, because a replay does not repeat that call with the new payload.
// With -payload - it reads standard input. Without -yes, "semel dlq purge" counts the letters,
// in JSON as to_delete and to_redact.
//
// # The doctor
//
// If 1,000 messages wait for a running consumer, "semel doctor" names the settings that limit the
// rate. These are a pool of fewer than 10 connections, and a MaxBatch of 1. It also finds a
// RabbitMQ queue that is a stream, and unsafe values of client_encoding and
// standard_conforming_strings.
//
// The concerns that "semel check" reports, such as open dead letters, are only warnings for the doctor.
// So the doctor does not block the deploy that mends them. Lost commits do count as a problem.
//
// A consumer records its consumer group when it gets its first partition, except in shadow mode or in
// a loop of your own. Without a record, the doctor tries the consumer group with the consumer's name.
// If that has no offsets, it reports "not checked", which does not change the exit code. Ignore
// that report for a consumer that reads no Kafka. The doctor omits the report if it knows that the
// consumer receives webhooks, because the consumer has recorded how long a provider may resend them.
//
// Without Kafka's address, the doctor reports "not checked" for each consumer that has recorded a group.
// It does the same for each queue that a consumer has recorded in its activity, unless -queues names it.
//
// # Health probes
//
// With -metrics-listen, the relay and the console serve /metrics and these two paths:
//
//   - /healthz answers 200 while the command runs, also during an outage or a shutdown.
//     A restart would mend neither.
//   - /readyz answers 200 if the database answers within a second and has a usable schema. A relay
//     also needs it to be a primary. Otherwise it answers 503, also during start and shutdown.
//
// The probes ignore the broker, because another relay would meet the same outage. The reason for a 503
// goes only to the log. The answers name consumers and aggregate types, but no payloads, keys or
// errors. All scrapes share one connection outside the pool. If the port is taken, the command exits with 1.
//
// # Time limits
//
// Raise the relay's -attempt-timeout if large events, a quota or a distant broker cause timeouts.
// It may be at most half of -lease, because an attempt must end while the relay still owns its events.
//
// On SIGTERM a relay finishes the events that it is sending, and leaves the rest to other relays.
// During an outage, each stage can last until its limit:
//
//  1. Attempts in progress finish, within -attempt-timeout.
//  2. The relay records the confirmed events, within 20 s.
//  3. It releases its leases, within 10 s.
//  4. It closes the connection to the broker, within 5 s.
//
// After a SIGKILL, its events wait until its -lease ends, and some are published again under the
// same id. The console lets requests finish for 5 s. A second SIGTERM ends a command at once. But one
// within 2 s of the first is ignored, because a supervisor and a wrapper script often both send one.
//
// # Kafka's TLS and login
//
// The files are PEM, and the key has no passphrase. The CAs of -kafka-ca replace those of the system.
// The file of -kafka-cert also holds the intermediate CAs. Convert a PKCS #12 file with:
//
//	openssl pkcs12 -in user.p12 -nodes -out user.pem
//
// Each new connection reads the files again, so a renewed certificate needs no restart. While a
// certificate and its key do not match, new connections fail.
//
// With oauthbearer, the command gets tokens by the grant "client credentials". It reads the file of
// the secret again for each token. The endpoint must use HTTPS unless it is on loopback, and must not
// redirect. Its certificate may come from a CA of the system or of -kafka-ca.
//
// All connections share one token. After three quarters of its lifetime, the next login renews it.
// If that fails, the old token serves until it expires. A token without expires_in, or one that a
// broker has refused, is kept for only a minute.
//
// Unusable files and missing credentials end the command at start. If a broker or the token endpoint
// refuses a running relay, that is an outage, and the log names the setting to change. It is also an
// outage if the brokers refuse the compression, or if the relay may write to no topic. By Kafka's manual,
// brokers before 2.8 also require the permission IdempotentWrite on the cluster.
//
// With -kafka-batch-bytes, a larger event is quarantined. The limit counts before compression, and from
// 1 MB on it also limits a request. The doctor's -topics names the consumers' topics, not those of a relay.
//
// # The console's login
//
// Each line of the file of -users is name:hash:role, and # begins a comment. The hash is bcrypt, with
// a cost of at most 14. A line from "htpasswd -B -C 11" works too, and has the role view until you
// append ":act". The console refuses to start on a repeated name, another kind of hash or an unknown role.
//
// Removing a user or replacing a password ends that user's sessions. While the file is invalid or
// missing, the console refuses all users and logs the cause. A session also ends after 12 hours, at
// sign-out, or when the console restarts. The flags -read-only and -no-payloads limit every role.
// With a login, -by is refused.
//
// Wrong passwords are limited:
//
//   - For one name from one address, 5 guesses need no wait. After that, one is allowed every 15 s.
//   - For one name from all addresses, 20 guesses need no wait. After that, one is allowed every 5 s.
//   - For all names together, at most five a second are allowed.
//
// An unknown name gets the same answers in the same time. Guesses sign no user out, and a browser
// that has signed in before has separate limits. Behind a proxy, all visitors share one address, so
// a stranger's guesses can lock a new browser out. That ends 15 s after the last guess.
//
// # The console behind a proxy
//
// The console believes -user-header only if the TCP connection comes from -trusted-proxies, and never
// reads X-Forwarded-For. It refuses a missing, empty or repeated header, and a name with a comma.
// Names are compared exactly, and -may-act '*' lets all act. To let nginx sign users in, pass
// "-user-header X-Forwarded-User -trusted-proxies 127.0.0.1", and add this to its location:
//
//	auth_basic "Semel";
//	auth_basic_user_file /etc/nginx/htpasswd;
//	proxy_set_header X-Forwarded-User $remote_user;
//
// Without -users, a proxy on loopback must send the host of -public-url, localhost or a loopback
// address as Host. Other names get status 421, which keeps foreign sites from reading the pages.
// With a named nginx upstream, add "proxy_set_header Host $host;".
//
// The proxy may strip the path prefix or keep it. If -public-url begins with https, the cookies
// are Secure. Otherwise a console that listens beyond loopback logs a warning.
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
