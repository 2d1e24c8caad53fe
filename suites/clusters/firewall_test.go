package clusters_test

import (
	"context"
	"errors"
	"net"
	"sync"
)

// firewall dials for a Kafka client, and can keep it from one broker. Its zero value blocks none.
type firewall struct {
	mu      sync.Mutex // guards the fields below
	blocked string
	conns   map[net.Conn]string // the address of each connection
}

func (f *firewall) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if address == f.blocked {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("blocked by the firewall")}
	}
	if f.conns == nil {
		f.conns = map[net.Conn]string{}
	}
	f.conns[conn] = address
	return conn, nil
}

// block closes the connections to address, and refuses new ones. It ends the previous block.
func (f *firewall) block(address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked = address
	for conn, to := range f.conns {
		if to == address {
			_ = conn.Close()
		}
	}
}
