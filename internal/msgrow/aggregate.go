package msgrow

import (
	"crypto/sha256"
	"encoding/binary"
)

// HashOf returns the SHA-256 of parts. Each part follows its length, so that
// ("ab", "c") and ("a", "bc") differ.
func HashOf(parts ...string) []byte {
	h := sha256.New()
	for _, part := range parts {
		_ = binary.Write(h, binary.BigEndian, uint32(len(part)))
		h.Write([]byte(part))
	}
	return h.Sum(nil)
}
