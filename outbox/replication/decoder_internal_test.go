package replication

import (
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
)

// Messages of pgoutput. The relation has the id 7 and the columns in another order
// than the outbox.
const (
	zeros    = "\x00\x00\x00\x00\x00\x00\x00\x00"
	begin    = "B" + zeros + zeros + "\x00\x00\x00\x2a"
	commit   = "C\x00" + zeros + "\x00\x00\x00\x00\x00\x00\x00\x63" + zeros
	relation = "R\x00\x00\x00\x07semel\x00outbox\x00d\x00\x03" + "\x00aggregateid\x00" + zeros + "\x01id\x00" + zeros + "\x00aggregatetype\x00" + zeros
	row      = "N\x00\x03" + "b\x00\x00\x00\x011" + "b\x00\x00\x00\x100123456789abcdef" + "b\x00\x00\x00\x05order"
	insert   = "I\x00\x00\x00\x07" + row
)

func newDecoder() *decoder {
	feed := commitlog.NewFeed(func() {})
	feed.Open()
	feed.Restart()
	return &decoder{schema: "semel", feed: feed}
}

func framed(message string) []byte { return []byte("w" + zeros + zeros + zeros + message) }

func TestDecoder(t *testing.T) {
	t.Parallel()

	event := commitlog.Event{ID: [16]byte([]byte("0123456789abcdef")), Shard: commitlog.Shard([]byte("order"), []byte("1"))}
	tests := []struct {
		name     string
		messages []string
		want     []commitlog.Commit // nil: the feed has a gap
	}{
		{"Insert", []string{relation, insert}, []commitlog.Commit{{XID: 42, Events: []commitlog.Event{event}}}},
		{"Empty", nil, []commitlog.Commit{}},
		{"NoRelation", []string{insert}, nil},
		{"OtherTable", []string{relation, "I\x00\x00\x00\x08" + row, insert}, nil},
		{"TooLarge", append([]string{relation}, slices.Repeat([]string{insert}, commitlog.MaxCommit+1)...), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			d := newDecoder()
			for _, message := range append([]string{begin}, tt.messages...) {
				position, err := d.decode(framed(message))
				require.NoError(t, err)
				require.Zero(t, position)
			}
			position, err := d.decode(framed(commit))

			require.NoError(t, err)
			require.EqualValues(t, 99, position)
			require.Equal(t, tt.want != nil, d.feed.Intact())
			commits, _ := d.feed.Take(10)
			require.ElementsMatch(t, tt.want, commits)
		})
	}
}

// A damaged message may state any length. The decoder must not allocate that much.
func TestDecoder_FalseLengths(t *testing.T) {
	const (
		large = "\x30\x30\x30\x30"
		tuple = "N\x00\x02" + "n" + "b" + large + "x"
	)
	for name, message := range map[string]string{
		"Insert":   "I\x00\x00\x00\x07" + tuple,
		"Update":   "U\x00\x00\x00\x07" + tuple,
		"Delete":   "D\x00\x00\x00\x07K" + tuple[1:],
		"Truncate": "T" + large + zeros,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := newDecoder().decode(framed(message))
		runtime.ReadMemStats(&after)

		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100<<20), name)
		require.Equal(t, name == "Insert", errors.Is(err, errMalformed), "%s: only inserts are read", name)
	}
}

// No message makes the decoder panic.
func FuzzDecoder(f *testing.F) {
	for _, message := range []string{begin, commit, relation, insert} {
		for n := range len(message) + 1 {
			f.Add(framed(message[:n]))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		d := newDecoder()
		_, err := d.decode(framed(relation))
		require.NoError(t, err)
		_, _ = d.decode(data)
	})
}
