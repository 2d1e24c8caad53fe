// Package isolation tests that one party's trouble is its own, for consumers and for relays.
//
// The troubled party always has more messages than any window, batch or queue on their way. Healthy
// work follows in two waves: directly behind that backlog, and after the trouble has lasted for a while.
// The short form shrinks the limits. With SEMEL_TESTS=long they have their defaults.
package isolation
