package metrics

// SetLimit replaces maxCounted.
func (b *Backlog) SetLimit(limit int64) { b.store = b.store.WithLimit(limit) }
