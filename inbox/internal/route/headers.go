package route

import (
	"cmp"
	"slices"

	"github.com/semel-go/semel/handler"
)

// maxRoutedHeaders bounds the bytes of a message's own headers in the event of its dead
// letter. With Semel's headers they must fit into one AMQP frame of 128 KiB.
const maxRoutedHeaders = 112 << 10

// boundHeaders leaves the largest headers out until the others fit, and counts them.
func boundHeaders(headers handler.Headers) (kept handler.Headers, omitted int) {
	size := func(i int) int {
		const overhead = 16 // lengths, type, and the binary form of a short number
		return overhead + len(headers[i].Name) + len(headers[i].Value)
	}

	// Take the smallest headers while they fit, and then restore their original order.
	order := make([]int, len(headers))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(size(a), size(b)) })
	fitting := 0
	for room := maxRoutedHeaders; fitting < len(order) && size(order[fitting]) <= room; fitting++ {
		room -= size(order[fitting])
	}
	slices.Sort(order[:fitting])
	for _, i := range order[:fitting] {
		kept = append(kept, headers[i])
	}
	return kept, len(headers) - fitting
}
