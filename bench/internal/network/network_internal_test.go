package network

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Only the first write after a read is delayed, because it starts a round trip.
func TestDelayedConn(t *testing.T) {
	t.Parallel()

	near, far := net.Pipe()
	c := &delayedConn{Conn: near}
	defer func() { _ = near.Close() }()
	go func() { // answers every second byte
		buffer := make([]byte, 1)
		for {
			for range 2 {
				if _, err := far.Read(buffer); err != nil {
					return
				}
			}
			if _, err := far.Write(buffer); err != nil {
				return
			}
		}
	}()

	buffer := make([]byte, 1)
	const trips = 100
	began := time.Now()
	for range trips {
		for range 2 {
			_, err := c.Write(buffer)
			require.NoError(t, err)
			require.False(t, c.answered.Load())
		}
		_, err := c.Read(buffer)
		require.NoError(t, err)
		require.True(t, c.answered.Load())
	}
	require.GreaterOrEqual(t, time.Since(began), (trips-1)*TripDelay) // the first trip follows no read
}
