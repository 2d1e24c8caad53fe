package kafka

import "github.com/semel-go/semel/handler"

var _ handler.OrderedSource = (*Source)(nil)

// KeepsOrder implements [handler.OrderedSource] and returns nil. A partition,
// and therefore a key, has one owner at a time. Each owner receives records in
// offset order, starting at the lowest unsettled one.
func (s *Source) KeepsOrder() error { return nil }
