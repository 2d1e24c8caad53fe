package console

// pager leads from one page of a list to its neighbours.
type pager struct {
	// Previous and Next are addresses, or empty.
	Previous, Next string

	// Cut is set on the last page that the console offers, if the list has further rows: see [maxSkip].
	Cut bool
}

// pageOf returns the first size rows, and the links around them. rows begins after filter.Skip rows of the
// list, and must have more than size rows if the list does.
func pageOf[T any](rows []T, page string, filter listFilter, size int) ([]T, pager) {
	var p pager
	if filter.Skip > 0 {
		p.Previous = filter.after(page, -min(size, filter.Skip))
	}
	switch {
	case len(rows) <= size:
		return rows, p
	case filter.Skip+size > maxSkip:
		p.Cut = true
	default:
		p.Next = filter.after(page, size)
	}
	return rows[:size], p
}
