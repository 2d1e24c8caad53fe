package console

import "errors"

// maxSkip bounds the rows that a page of a list skips, because the database must read the skipped rows too.
const maxSkip = 10_000

// listFilter selects a page of accounts or timers. Empty fields match all.
type listFilter struct {
	// Text is a part of an account's name, or the whole name, id or key of a timer.
	Consumer, Text string

	// Skip is the number of matching rows before this page.
	Skip int
}

func (r *request) listFilter() (listFilter, error) {
	consumer, consumerErr := r.text("consumer")
	text, textErr := r.text("find")
	skip, skipErr := r.id("skip")
	if skip > maxSkip {
		skipErr = invalid("A list ends after " + number(maxSkip) + " rows. Use its filter.")
	}
	return listFilter{Consumer: consumer, Text: text, Skip: int(skip)}, errors.Join(consumerErr, textErr, skipErr)
}

func (f listFilter) includes(consumer string) bool { return f.Consumer == "" || f.Consumer == consumer }

// after returns the address of the page that follows n rows.
func (f listFilter) after(page string, n int) string {
	return link(page, "consumer", f.Consumer, "find", f.Text, "skip", f.Skip+n)
}
