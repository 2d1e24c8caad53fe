package msgrow

// Printable shortens and cleans text from outside for a log line or a text column. It may split a
// character, unlike display.Cut: the names of lines and variants must equal those that are stored already.
func Printable(text string) string {
	return MakeStorable(text[:min(len(text), 255)])
}
