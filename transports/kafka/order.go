package kafka

import "github.com/semel-go/semel/handler"

var _ handler.OrderedSource = (*Source)(nil)

// KeepsOrder implements [handler.OrderedSource]. It returns nil, which means that the source keeps the
// order of each key. A partition, and therefore a key, has one owner at a time. Each owner receives records
// in offset order, starting at the lowest one that is not yet settled (acknowledged).
func (s *Source) KeepsOrder() error { return nil }
