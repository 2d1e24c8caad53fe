package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/suites/chaos/wire"
)

func TestVersions(t *testing.T) {
	t.Parallel()

	v := versions{old: "old"}
	of := func(binary string) *process { return &process{binary: binary} }
	verdict := func() error { return Summary{Results: []Result{{Work: v.work}}}.Err() }

	require.Equal(t, "old", v.next("new"))
	v.observe(event{process: of("old"), ended: true})
	require.Equal(t, "new", v.next("new"), "a single process alternates")
	require.Equal(t, "old", v.next("new"))
	v.observe(event{process: of("old"), ended: true})
	require.Equal(t, "old", v.next("new"), "a pair stays mixed")

	v.observe(event{process: of("new"), report: wire.Report{Kind: wire.Settled}})
	require.ErrorContains(t, verdict(), "by_old=0 by_new=1")
	require.Greater(t, v.kills(1), 1)
	v.observe(event{process: of("old"), report: wire.Report{Kind: wire.Settled}})
	require.NoError(t, verdict())
	require.Equal(t, 1, v.kills(1))
}
