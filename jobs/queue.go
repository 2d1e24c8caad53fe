package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/schema"
)

// Queue is a group of job kinds that share one consumer, with its workers, retries and dead letters.
// Jobs have no priority, so give urgent ones a queue of their own.
//
// Create a Queue with [NewQueue]. It is safe for concurrent use.
type Queue struct {
	name   string
	cfg    inbox.Config
	timers inbox.Timers

	// mu guards types and hasConsumer.
	mu          sync.Mutex
	types       []string
	hasConsumer bool
}

// NewQueue returns a queue without kinds. It does no I/O, so it can initialise a package variable.
//
// name is the name of the queue's consumer. It is stored with each job, so keep it stable. cfg configures
// that consumer, and its zero value works. Its Schema and Codec also decide where and how jobs are added.
func NewQueue(name string, cfg inbox.Config) *Queue {
	timers := inbox.NewTimers(cmp.Or(cfg.Schema, schema.Default), name).WithCodec(cfg.Codec)
	return &Queue{name: name, cfg: cfg, timers: timers}
}

// Route connects a kind to its handler. Get one from [Kind.Handle] or [Kind.Run], and pass it to
// [Queue.Consumer].
type Route struct {
	queue  *Queue
	typ    string
	handle handler.Func
}

// Consumer returns the consumer that runs the jobs of q. List it in [semel.Config.Consumers].
// A process that only adds jobs need not call Consumer.
//
// You may change the result, for example to set Config.Workers or to wrap its Handler in
// middleware. But [semel.New] rejects it if you change its Name or Config.Schema, or add or remove
// a Config.Codec, because jobs are added with the settings of [NewQueue].
//
// Consumer panics unless it gets exactly one route for each kind of q. It may be called again with other
// routes, for example by each test.
func (q *Queue) Consumer(routes ...Route) semel.Consumer {
	q.mu.Lock()
	defer q.mu.Unlock()

	handlers := map[string]handler.Func{}
	for _, r := range routes {
		switch {
		case r.queue == nil:
			panic(fmt.Sprintf("jobs: a route of queue %q is empty: get it from the method Handle or Run of a kind", q.name))
		case r.queue != q:
			panic(fmt.Sprintf("jobs: kind %q was defined for another Queue, named %q, and not for queue %q", r.typ, r.queue.name, q.name))
		case handlers[r.typ] != nil:
			panic(fmt.Sprintf("jobs: kind %q of queue %q has two routes", r.typ, q.name))
		}
		handlers[r.typ] = r.handle
	}
	for _, typ := range q.types {
		if handlers[typ] == nil {
			panic(fmt.Sprintf("jobs: kind %q of queue %q has no route: pass the result of its Handle or Run to Consumer", typ, q.name))
		}
	}
	q.hasConsumer = true

	consumer := semel.Consumer{Name: q.name, Handler: handler.Mux(handlers, nil), Config: q.cfg}
	control.LinkQueue(&consumer, control.Queue{Name: q.name, Schema: q.cfg.Schema, HasCodec: q.cfg.Codec != nil})
	return consumer
}

// define records the type of a new kind. It panics if the kind could not run, or could share an id with another.
func (q *Queue) define(typ string) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.hasConsumer {
		panic(fmt.Sprintf("jobs: kind %q has no route, because queue %q already has a consumer: call Define before Consumer", typ, q.name))
	}
	if slices.Contains(q.types, typ) {
		panic(fmt.Sprintf("jobs: queue %q has two kinds %q", q.name, typ))
	}
	for _, other := range q.types {
		if strings.HasPrefix(typ, other+idSeparator) || strings.HasPrefix(other, typ+idSeparator) {
			panic(fmt.Sprintf("jobs: kinds %q and %q of queue %q could give two jobs the same id: replace the colon", other, typ, q.name))
		}
	}
	q.types = append(q.types, typ)
}

// checkSchema refuses a queue without a schema in the handler of a tenant, whose jobs would end up in the default schema.
func (q *Queue) checkSchema(ctx context.Context) error {
	if q.cfg.Schema != "" {
		return nil
	}
	return control.CheckUnnamedSchema(ctx, "jobs.NewQueue(..., inbox.Config{Schema: %s})", "once the queue's existing jobs have finished")
}

// isRunning reports whether ctx belongs to the handler of q's job with that id.
func (q *Queue) isRunning(ctx context.Context, id string) bool {
	cause := handler.CauseFrom(ctx)
	if cause == nil || cause.Message == nil || cause.Consumer != q.name || cause.Message.ID != id {
		return false
	}
	own, isKnown := control.SchemaOf(ctx)
	return !isKnown || own == cmp.Or(q.cfg.Schema, schema.Default)
}
