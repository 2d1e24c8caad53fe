package broker_test

import (
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/broker"
)

// echo starts an echo server that also sends each request to a channel.
func echo(t *testing.T) (address string, asked <-chan string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	requests := make(chan string, 10)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				b := make([]byte, 100)
				for {
					n, err := conn.Read(b)
					if err != nil {
						_ = conn.Close()
						return
					}
					requests <- string(b[:n])
					_, _ = conn.Write(b[:n])
				}
			}()
		}
	}()
	return listener.Addr().String(), requests
}

func openProxy(t *testing.T) *broker.Proxy {
	t.Helper()
	proxy, err := broker.OpenProxy()
	require.NoError(t, err)
	t.Cleanup(proxy.Close)
	return proxy
}

func send(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err := conn.Write([]byte(text))
	require.NoError(t, err)
}

func expect(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	b := make([]byte, len(text))
	_, err := io.ReadFull(conn, b)
	require.NoError(t, err)
	require.Equal(t, text, string(b))
}

func TestProxy_Block(t *testing.T) {
	t.Parallel()
	address, _ := echo(t)
	proxy := openProxy(t)
	dial := broker.Through(proxy.Address(), "relay")
	conn, err := dial(t.Context(), "tcp", address)
	require.NoError(t, err)
	send(t, conn, "hello")
	expect(t, conn, "hello")

	proxy.Block()

	_, err = io.ReadFull(conn, make([]byte, 1))
	require.Error(t, err, "the connection is cut")
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	_, err = dial(t.Context(), "tcp", address)
	require.ErrorContains(t, err, "the proxy is blocked")

	proxy.Unblock()

	conn, err = dial(t.Context(), "tcp", address)
	require.NoError(t, err)
	send(t, conn, "again")
	expect(t, conn, "again")
}

// Requests arrive while responses are held, and other dialers are unaffected.
func TestProxy_Hold(t *testing.T) {
	t.Parallel()
	address, asked := echo(t)
	proxy := openProxy(t)
	held, err := broker.Through(proxy.Address(), "held")(t.Context(), "tcp", address)
	require.NoError(t, err)
	free, err := broker.Through(proxy.Address(), "free")(t.Context(), "tcp", address)
	require.NoError(t, err)

	release := proxy.Hold("held")

	send(t, held, "one")
	require.Equal(t, "one", <-asked)
	send(t, free, "two")
	require.Equal(t, "two", <-asked)
	expect(t, free, "two")
	require.NoError(t, held.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
	_, err = held.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)

	release()

	require.NoError(t, held.SetReadDeadline(time.Now().Add(time.Minute)))
	expect(t, held, "one")
}

// Close must not block on held responses.
func TestProxy_CloseWhileHeld(t *testing.T) {
	t.Parallel()
	address, asked := echo(t)
	proxy := openProxy(t)
	conn, err := broker.Through(proxy.Address(), "held")(t.Context(), "tcp", address)
	require.NoError(t, err)
	proxy.Hold("held")
	send(t, conn, "one")
	require.Equal(t, "one", <-asked)

	proxy.Close()
}
