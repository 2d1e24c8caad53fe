// Package transporttest is the conformance suite for sources and publishers. It
// has one subtest for each rule of the contract in package handler. A failing
// subtest prints its rule.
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
// Leave unsupported [Features] unset. Subtests that need them are skipped and
// name the missing feature. Features also takes the limits of a broker, to which the subtests adapt.
// docs/guides/sources.md shows how to write a source.
//
// The suite does not detect leaked goroutines. Use goleak.VerifyTestMain in
// your package. The suite's [Sink] is exported for a transport's own tests.
package transporttest
