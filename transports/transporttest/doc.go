// Package transporttest is a conformance test suite for sources and publishers. Use it if you
// connect Semel to a broker that it does not support yet.
//
// The suite has one subtest for each rule that package handler sets for sources and publishers. A
// subtest that fails prints the rule that was broken. This example runs the suite for the in-memory
// queue:
//
//	func TestConformance(t *testing.T) {
//		t.Parallel()
//		transporttest.Run(t, func(t *testing.T) transporttest.Transport {
//			queue := memory.NewQueue("payments")
//			return transporttest.Transport{
//				Publisher: queue,
//				NewMember: func(testing.TB) transporttest.Member {
//					source := memory.NewSource(queue)
//					return transporttest.Member{Source: source, Abort: source.Abort}
//				},
//			}
//		}, transporttest.Features{Ordered: true, Abort: true})
//	}
//
// In [Features], set only the features that your transport supports. A subtest that needs another
// feature is skipped, and reports which feature is missing. Features also describes the limits of
// your broker, and the subtests stay within them. docs/guides/sources.md shows how to write a
// source.
//
// The suite does not detect leaked goroutines, so use goleak.VerifyTestMain in your package. You
// can also use the suite's [Sink] in your transport's own tests.
package transporttest
