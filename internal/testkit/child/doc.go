// Package child runs the processes that tests and harnesses kill, stop or crash.
//
// [Start] starts any program. A test that needs its own binary as a child declares a [Role]
// with the type of the child's arguments, and its TestMain runs that role:
//
//	type consumerArgs struct{ URL, Schema string }
//
//	const consumerRole child.Role[consumerArgs] = "consumer"
//
//	func TestMain(m *testing.M) {
//		consumerRole.Main(consume) // returns only in the parent
//		os.Exit(m.Run())
//	}
//
//	p := consumerRole.Spawn(t, consumerArgs{URL: db.URL, Schema: db.Schema})
//	p.Kill()
//
// In the child, [Role.Main] runs the work until SIGTERM, and [Crash] ends the process
// as a bug would.
//
// The child's standard input is a pipe that only the parent holds. A child that
// exits at the end of its input therefore never outlives the parent, even a
// parent that was killed. See [ExitWithParent].
package child
