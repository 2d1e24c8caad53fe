package brokertest

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// Private brokers get their ports in blocks, below the ports that Linux gives to outgoing connections.
const (
	firstPort    = 20_000
	portBlocks   = 400
	portsPerNode = 10
	blockSize    = 3*portsPerNode + 1 // three nodes, and the port that marks the block as taken
)

// reservePorts returns the first of enough consecutive ports for three nodes.
//
// A broker's ports look free while it starts, and after a test has killed it. So the test listens
// on the block's last port until it ends, which keeps the tests of all processes away.
func reservePorts(tb testing.TB) int {
	tb.Helper()
	for _, block := range rand.Perm(portBlocks) {
		first := firstPort + block*blockSize
		mark, err := listen(first + blockSize - 1)
		if err != nil {
			continue
		}
		if areFree(first, blockSize-1) {
			tb.Cleanup(func() { _ = mark.Close() })
			return first
		}
		_ = mark.Close()
	}
	tb.Fatalf("reserve ports for a broker: none are free from %d up", firstPort)
	return 0
}

func areFree(first, count int) bool {
	for port := first; port < first+count; port++ {
		listener, err := listen(port)
		if err != nil {
			return false
		}
		_ = listener.Close()
	}
	return true
}

func listen(port int) (net.Listener, error) { return net.Listen("tcp", loopback(port)) }

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
