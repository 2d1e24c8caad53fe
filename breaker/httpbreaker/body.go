package httpbreaker

import (
	"errors"
	"io"
	"sync/atomic"
)

// body is a response body. On EOF, an error or Close it finishes its exchange, which reports the
// request's result to the breaker: see [exchange.finish].
type body struct {
	io.ReadCloser
	x *exchange
}

func (b *body) Read(p []byte) (int, error) {
	b.x.reading.Store(true) // a timeout counts against the host only during a Read: see [exchange.expire]
	n, err := b.ReadCloser.Read(p)
	b.x.reading.Store(false)
	switch {
	case err == nil:
		return n, nil
	case errors.Is(err, io.EOF):
		_ = b.x.finish(nil)
		return n, err
	default:
		return n, b.x.finish(err)
	}
}

func (b *body) Close() error {
	// Tell the breaker of the success first. Otherwise a Read that Close interrupts would count as a
	// failure of the host.
	_ = b.x.call.Done(b.x.caller.Context(), nil)
	err := b.ReadCloser.Close()
	_ = b.x.finish(nil)
	return err
}

// upgraded is the connection of a 101 Switching Protocols response. The breaker has counted the request
// already, so Close only releases the resources of the exchange.
type upgraded struct {
	io.ReadWriteCloser
	x *exchange
}

func (u *upgraded) Close() error {
	err := u.ReadWriteCloser.Close()
	u.x.stop()
	return err
}

// upload is a request body that records whether a read failed. Such a failure is not the host's fault.
type upload struct {
	io.ReadCloser
	failed atomic.Bool
}

func (u *upload) Read(p []byte) (int, error) {
	n, err := u.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		u.failed.Store(true)
	}
	return n, err
}
