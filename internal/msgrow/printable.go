package msgrow

// Printable shortens and cleans text from outside for a log line or a text column.
func Printable(text string) string {
	return MakeStorable(text[:min(len(text), 255)])
}
