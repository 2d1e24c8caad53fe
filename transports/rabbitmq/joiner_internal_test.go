package rabbitmq

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// recordedConn records its writes, and fails them while err is set.
type recordedConn struct {
	net.Conn
	writes []string
	err    error
}

func (c *recordedConn) Write(b []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	c.writes = append(c.writes, string(b))
	return len(b), nil
}

func TestJoiner(t *testing.T) {
	t.Parallel()

	almost, huge := strings.Repeat("x", maxJoined-1), strings.Repeat("x", 3*maxJoined)
	tests := []struct {
		name         string
		writes, want []string
	}{
		{name: "Nothing"},
		{name: "Small", writes: []string{"a", "b", "c"}, want: []string{"abc"}},
		{name: "AtBound", writes: []string{almost, "a"}, want: []string{almost + "a"}},
		{name: "BeyondBound", writes: []string{almost, "ab", "c", "d"}, want: []string{almost, "ab", "c", "d"}},
		{name: "LargerThanBuffer", writes: []string{"a", huge}, want: []string{"a", huge}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			conn := &recordedConn{}
			j := &joiner{Conn: conn}
			write := func(text string) {
				n, err := j.Write([]byte(text))
				require.NoError(t, err)
				require.Equal(t, len(text), n)
			}

			j.begin()
			for _, text := range tt.writes {
				write(text)
			}
			require.NoError(t, j.flush())
			require.Equal(t, tt.want, conn.writes)
			require.Equal(t, maxJoined, cap(j.collected), "the memory that stays")

			write("heartbeat")
			require.Equal(t, []string{"heartbeat"}, conn.writes[len(tt.want):], "a write after the flush leaves at once")
		})
	}
}

// A write times out, and the socket then works again. No later bytes may follow the gap.
func TestJoiner_FailedWrite(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		sizes []int
	}{
		{name: "AtFlush", sizes: []int{1}},
		{name: "AtBound", sizes: []int{1, maxJoined}},
		{name: "NotJoined", sizes: []int{maxJoined + 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			conn := &recordedConn{err: os.ErrDeadlineExceeded}
			j := &joiner{Conn: conn}
			j.begin()
			for _, size := range tt.sizes {
				_, _ = j.Write(make([]byte, size))
			}
			require.ErrorIs(t, j.flush(), os.ErrDeadlineExceeded)

			conn.err = nil
			j.begin()
			_, err := j.Write([]byte("later"))

			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.ErrorIs(t, j.flush(), os.ErrDeadlineExceeded)
			require.Empty(t, conn.writes)
		})
	}
}
