package main

import (
	"context"

	"github.com/semel-go/semel/handler"
)

const (
	// documentBytes is the size of a large payload, such as an invoice with its lines.
	documentBytes = 100_000

	// mostDocuments limits a backlog of large payloads, which a benchmark keeps in memory.
	mostDocuments = 4000
)

// large returns measure with large payloads. The benchmark must take its messages from [bench.fresh] or
// [bench.newMessages].
func large(measure measureFunc) measureFunc {
	return func(b *bench, ctx context.Context) (result, error) {
		withDocuments := *b
		withDocuments.payload = documentBytes
		withDocuments.messages = min(b.messages, mostDocuments)
		withDocuments.events = min(b.events, 2*mostDocuments) // the relays to Kafka take half of them
		return measure(&withDocuments, ctx)
	}
}

// fresh is [fresh] with the benchmark's size of payloads.
func (b *bench) fresh(int) func() *handler.Message {
	return func() *handler.Message { return messageOf(b.payload) }
}

// newMessages is [newMessages] with the benchmark's size of payloads.
func (b *bench) newMessages(n int) []*handler.Message { return messagesOf(n, b.payload) }
