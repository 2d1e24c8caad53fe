package transporttest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/transporttest"
)

// mutantRole runs TestMutant in a child process, because its subtests are expected to fail.
// Its argument is the name of the mutant.
const mutantRole child.Role[string] = "mutant"

// TestSuiteCatches proves that the suite can fail. Each mutant is one transport
// fault, and the subtests it breaks must fail and print their sentences.
func TestSuiteCatches(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, p := range mutants() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()

			output := runMutant(t, p)

			for _, name := range p.breaks {
				require.Contains(t, output, "--- FAIL: TestMutant/"+name+" (")
				require.Contains(t, output, "violated contract rule: "+transporttest.Sentences()[name])
			}
		})
	}
}

// TestEverySentenceHasAMutant keeps a subtest that cannot fail out of the suite.
func TestEverySentenceHasAMutant(t *testing.T) {
	t.Parallel()

	sentences := transporttest.Sentences()
	for _, p := range mutants() {
		for _, name := range p.breaks {
			require.Contains(t, transporttest.Sentences(), name, "mutant %s names an unknown subtest", p.name)
			delete(sentences, name)
		}
	}
	require.Empty(t, sentences, "no mutant breaks these")
}

// TestSuiteSkipsUndeclaredFeatures proves that a missing feature is named.
func TestSuiteSkipsUndeclaredFeatures(t *testing.T) {
	t.Parallel()

	output := runMutant(t, mutant{name: "declares-nothing", breaks: []string{"Tombstones.*", "UnsettledIsRedelivered"}})

	require.Contains(t, output, "the transport does not declare Features.Tombstones: A nil payload arrives as nil, an empty one as empty.")
	require.Contains(t, output, "the transport does not declare Features.Abort: ")
	require.Contains(t, output, "--- SKIP: TestMutant/UnsettledIsRedelivered (")
}

func TestMutant(t *testing.T) {
	name, isChild := mutantRole.Args()
	if !isChild {
		t.Skip("this is the child process of TestSuiteCatches")
	}
	features := transporttest.Features{
		Ordered: true, KeepsOrder: true, HeaderOrder: true, RepeatedHeaders: true, NilHeaders: true, BinaryHeaders: true, Tombstones: true,
		Positions: true, BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Revoke: true,
		BinaryKeys: true, ReservedHeaders: true, Backlog: true, DeliveryLimit: deliveryLimit, OversizedPayload: oversizedPayload,
		Deadline: time.Second, // most mutants fail by timeout
	}
	damage := func(tr transporttest.Transport) transporttest.Transport { return tr }
	if name == "declares-nothing" {
		features = transporttest.Features{Deadline: features.Deadline}
	} else {
		p := mutantNamed(mutants(), name)
		if p.on != nil {
			p.on.run(t, p.damage)
			return
		}
		features.OneActive = name == "delivers-to-standby"
		damage = p.damage
	}
	transporttest.Run(t, func(*testing.T) transporttest.Transport { return damage(newMemory()) }, features)
}

func mutantNamed(all []mutant, name string) mutant {
	return all[slices.IndexFunc(all, func(p mutant) bool { return p.name == name })]
}

// runMutant runs the subtests that p breaks on p in a child process.
func runMutant(t *testing.T, p mutant) string {
	t.Helper()
	cmd := mutantRole.Command(t.Context(), p.name, "-test.v", "-test.timeout=2m",
		"-test.run=^TestMutant$/^("+strings.Join(p.breaks, "|")+")$")
	output, _ := cmd.CombinedOutput() // the child is expected to fail
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("output of the child:\n%s", output)
		}
	})
	return string(output)
}

func newMemory() transporttest.Transport {
	queue := memory.NewQueue("payments")
	return transporttest.Transport{
		Publisher: queue,
		NewMember: func(testing.TB) transporttest.Member {
			source := memory.NewSource(queue)
			return transporttest.Member{Source: source, Abort: source.Abort, Revoke: source.Abort}
		},
	}
}
