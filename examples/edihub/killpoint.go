package main

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// killPoint is a place where a process notifies the parent and waits to be
// killed. Wrappers add kill points, so the application code is unaware of them.
// Do not copy this file.
type killPoint struct {
	name string
	left atomic.Int64
}

// newKillPoint returns a kill point that triggers the n-th time it is reached,
// or never if n is 0.
func newKillPoint(name string, n int64) *killPoint {
	k := &killPoint{name: name}
	k.left.Store(n)
	return k
}

func (k *killPoint) reached() {
	if k.left.Add(-1) == 0 {
		fmt.Println(k.name)
		select {} // until SIGKILL
	}
}

// killStore has kill points after writing and after reading an object.
type killStore struct {
	outbox.ArchiveStore
	written, read *killPoint
}

func (s killStore) Create(ctx context.Context, name string, data []byte, retainUntil time.Time) error {
	err := s.ArchiveStore.Create(ctx, name, data, retainUntil)
	if err == nil && s.written != nil {
		s.written.reached()
	}
	return err
}

func (s killStore) Read(ctx context.Context, name string) ([]byte, error) {
	data, err := s.ArchiveStore.Read(ctx, name)
	if err == nil && s.read != nil {
		s.read.reached()
	}
	return data, err
}

// beforeMDN adds a kill point between the commit and the sending of the MDN.
func beforeMDN(h http.Handler, k *killPoint) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(killWriter{w, k}, r)
	})
}

type killWriter struct {
	http.ResponseWriter
	answer *killPoint
}

func (w killWriter) WriteHeader(status int) {
	if status == http.StatusOK && w.Header().Get("Date") != "" { // only the MDN of a journaled message sets Date
		w.answer.reached()
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w killWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// killPublisher has a kill point after the broker's confirmation, before events
// are marked as published.
type killPublisher struct {
	handler.OrderedPublisher
	confirmed *killPoint
}

func (p killPublisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := p.OrderedPublisher.Publish(ctx, msgs)
	p.confirmed.reached()
	return errs
}
