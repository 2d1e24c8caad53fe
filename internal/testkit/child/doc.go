// Package child runs the processes that tests and harnesses kill, stop or crash.
//
// In the parent, [Start] starts any program, and [Spawn] starts the running test
// binary again. A test's TestMain recognises the child by a variable:
//
//	func TestMain(m *testing.M) {
//		if os.Getenv("MY_CHILD") != "" {
//			child.Main(consume)
//		}
//		os.Exit(m.Run())
//	}
//
//	p := child.Spawn(t, "MY_CHILD=1")
//	p.Kill()
//
// In the child, [Main] runs the work until SIGTERM, and [Crash] ends the process
// as a bug would.
//
// The child's standard input is a pipe that only the parent holds. A child that
// exits at the end of its input therefore never outlives the parent, even a
// parent that was killed. See [ExitWithParent].
package child
