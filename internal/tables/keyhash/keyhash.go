// Package keyhash computes the column key_hash of stored messages, timers and calls.
package keyhash

import (
	"encoding/binary"

	"github.com/semel-go/semel/dedup"
)

// Of returns the hash of a message's key, or 0 if it has none. The result is stored, so its form must not change.
func Of(key []byte) int64 {
	if len(key) == 0 {
		return 0
	}
	id := dedup.HashID([]byte("key"), key)
	return int64(binary.BigEndian.Uint64(id[:8]))
}
