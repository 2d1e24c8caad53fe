package metrics

// SetLimit replaces maxCounted.
func (b *Backlog) SetLimit(limit int) { b.limit = limit }

// Statements returns the SQL of each table.
func (b *Backlog) Statements() map[string]string {
	statements := make(map[string]string)
	for _, t := range b.tables {
		if t.statement != "" {
			statements[t.name] = t.statement
		}
	}
	return statements
}
