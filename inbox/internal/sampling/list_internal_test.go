package sampling

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/testkit/services"
)

// commit is a message of a simulated history. Its transaction entered the log at logged.
type commit struct {
	Sample
	logged time.Time
}

// history returns overlapping commits with pauses between them, in the order of their ends.
func history(random *rand.Rand, n int) []commit {
	upTo := func(d time.Duration) time.Duration { return 1 + time.Duration(random.Int64N(int64(d))) }
	commits, now := make([]commit, n), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i := range commits {
		now = now.Add(upTo(time.Millisecond))
		if random.IntN(1000) == 0 {
			now = now.Add(upTo(time.Hour))
		}
		c := &commits[i]
		binary.BigEndian.PutUint64(c.ID[:], uint64(i))
		c.Began, c.Sent = now, now.Add(-upTo(time.Minute))
		c.logged = now.Add(upTo(20 * time.Millisecond))
		c.Ended = c.logged.Add(upTo(20 * time.Millisecond))
	}
	slices.SortFunc(commits, func(a, b commit) int { return a.Ended.Compare(b.Ended) })
	return commits
}

// Wherever the log is cut, the few samples of a long history reveal it, and cover each lost message.
func TestList_RevealsEveryCut(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for seed := range uint64(20) {
		commits := history(rand.New(rand.NewPCG(seed, 0)), 5000)
		var l list
		for _, c := range commits {
			l.add(c.Sample)
		}
		l.thin()
		require.Less(t, len(l.samples), 400)

		slices.SortFunc(commits, func(a, b commit) int { return a.logged.Compare(b.logged) })
		for _, lost := range []int{0, 1, 2, 50, 1000, len(commits)} {
			cut := len(commits) - lost
			e := evidence{records: map[dedup.ID]time.Time{}}
			for _, c := range commits[:cut] {
				e.records[c.ID] = c.Began
			}

			v := judge(l.samples, e)

			require.Equal(t, lost > 0, v.missing != nil, "seed %d, %d lost", seed, lost)
			uncovered := slices.ContainsFunc(commits[cut:], func(c commit) bool { return c.Sent.Before(v.sent) })
			require.False(t, uncovered, "seed %d, %d lost", seed, lost)
		}
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()

	at := func(second int) time.Time { return time.Date(2026, 1, 1, 0, 0, second, 0, time.UTC) }
	first, second := dedup.ID{1}, dedup.ID{2}
	samples := []Sample{{ID: first, Began: at(1), Ended: at(2)}, {ID: second, Began: at(3), Ended: at(4)}}
	tests := []struct {
		name     string
		evidence evidence
		lost     bool
	}{
		{name: "DeletedBeforeASurvivor", evidence: evidence{records: map[dedup.ID]time.Time{second: at(3)}}},
		{name: "LastOneRedeliveredMeanwhile", evidence: evidence{records: map[dedup.ID]time.Time{second: at(9)}}, lost: true},
		{name: "BothRewritten", evidence: evidence{records: map[dedup.ID]time.Time{first: at(8), second: at(9)}}},
		{name: "Purged", evidence: evidence{purgedBefore: at(3)}},
		{name: "OnlyOlderOnesPurged", evidence: evidence{purgedBefore: at(0).Add(-dedup.MinRetention)}, lost: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.lost, judge(samples, tt.evidence).missing != nil)
		})
	}
}
