package buckets

import "github.com/semel-go/semel/handler"

// Declaration lets an inbox read the range of a source before it runs that source. The source embeds
// it under an unexported alias, which adds nothing to the source's API.
type Declaration struct {
	owned   Range
	invalid error
}

// Declare returns the declaration of a source. Invalid is the error of its settings, or nil.
func Declare(owned Range, invalid error) Declaration { return Declaration{owned, invalid} }

func (d *Declaration) declaration() Declaration { return *d }

// Declared returns the range of a source, or the error of its settings. Known is false unless src is
// a Kafka source or embeds one.
func Declared(src handler.Source) (owned Range, known bool, err error) {
	declaring, ok := src.(interface{ declaration() Declaration })
	if !ok {
		return Range{}, false, nil
	}
	defer func() { _ = recover() }() // a wrapper may embed a source that is still nil
	d := declaring.declaration()
	return d.owned, true, d.invalid
}
