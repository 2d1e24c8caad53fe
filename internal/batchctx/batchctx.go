// Package batchctx lets the outbox find the commit of a batch handler, whose context has no cause.
package batchctx

// CausesKey is the context key of a batch's map[*handler.Message]*handler.Cause.
type CausesKey struct{}
