package msgrow

import "github.com/jackc/pgx/v5/pgtype"

// Names scans any text array, including a handwritten one. NULL elements become
// empty strings, and multidimensional arrays are flattened. Otherwise one
// unreadable row would fail the whole query.
type Names []string

// SetDimensions implements [pgtype.ArraySetter].
func (n *Names) SetDimensions(dimensions []pgtype.ArrayDimension) error {
	if dimensions == nil {
		*n = nil
		return nil
	}
	size := min(len(dimensions), 1) // an empty array has no dimensions
	for _, d := range dimensions {
		size *= int(d.Length)
	}
	*n = make(Names, size)
	return nil
}

// ScanIndex implements [pgtype.ArraySetter].
func (n Names) ScanIndex(i int) any { return (*name)(&n[i]) }

// ScanIndexType implements [pgtype.ArraySetter].
func (Names) ScanIndexType() any { return new(name) }

// name is the scan target of one element. It reads NULL as "".
type name string

// ScanText implements [pgtype.TextScanner].
func (n *name) ScanText(v pgtype.Text) error {
	*n = name(v.String)
	return nil
}
