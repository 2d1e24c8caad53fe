package inboxmodel_test

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// pause pauses the consumer, and waits until each process has come to rest. The following
// steps meet that pause, until one of them resumes or settles.
func (w *world) pause(ctx context.Context) error {
	_, err := inboxstore.New(w.Schema).Pause(ctx, w.pool, w.consumerName(), operator, "")
	if errors.Is(err, consumerpause.ErrNoConsumer) {
		return nil // no process has passed its start checks yet
	}
	if err != nil {
		return &broken{verdict{decisionRefused, "pause: " + err.Error()}}
	}
	w.paused = true
	return w.awaitKnownPause()
}

// awaitKnownPause waits until each process has read the pause, if there is one, and has come to rest.
func (w *world) awaitKnownPause() error {
	if !w.paused {
		return nil
	}
	for began := time.Now(); time.Since(began) < stallTimeout; time.Sleep(tick) {
		if err := w.replaceCrashed(); err != nil {
			return err
		}
		if !slices.ContainsFunc(w.consumers, func(c *consumer) bool { return !c.comesToRest() }) {
			return nil
		}
	}
	return &broken{verdict{ignoresPause, "a process does not come to rest. The last warnings:\n" + w.seen.lastWarnings()}}
}

// resume ends the pause, if there is one.
func (w *world) resume(ctx context.Context) error {
	if !w.paused {
		return nil
	}
	w.paused = false
	for _, c := range w.consumers {
		c.mustRest.Store(false)
	}
	_, err := inboxstore.New(w.Schema).Resume(ctx, w.pool, w.consumerName(), operator)
	return err
}

// comesToRest reports whether the process has seen the pause, and has then had no running
// handler. One snapshot would not tell the order of these two facts.
func (c *consumer) comesToRest() bool {
	if slices.Contains(c.Stats().PausedBy, "operator") && (c.mustRest.Load() || c.Stats().Running == 0) {
		c.mustRest.Store(true)
		return true
	}
	return false
}

// noteStart tells the checker if a handler or a prepare function starts during a pause.
func (c *consumer) noteStart(msg *handler.Message) {
	if c.mustRest.Load() {
		c.w.seen.startedInPause.CompareAndSwap(nil, new(nameOf(msg)))
	}
}
