package calls

import (
	"fmt"
	"strconv"

	"github.com/semel-go/semel/dedup"
)

// keyOf derives the idempotency key for the generation of c. A generation is the attempts that share one
// key: see [Call.Generation]. If the call's row has a key for that generation already, [Ledger.take] uses
// the stored key instead of the derived one.
func (o *Options) keyOf(c Call) (string, error) {
	c.Key = "" // Options.Key must derive the key from the other fields, and not from an earlier key
	if o.Key == nil {
		return defaultKey(c), nil
	}
	key := o.Key(c)
	if key == "" || len(key) > maxKey {
		return "", fmt.Errorf("its idempotency key has %d characters; it must have 1 to %d", len(key), maxKey)
	}
	for i := range len(key) {
		if key[i] <= ' ' || key[i] > '~' {
			return "", fmt.Errorf("character %d of its idempotency key is not printable ASCII", i+1)
		}
	}
	return key, nil
}

// defaultKey returns a hash in the form of a UUID. It is short enough for every
// provider and reveals nothing about the message.
func defaultKey(c Call) string {
	return dedup.HashID([]byte(c.Consumer), c.MessageID[:], []byte(c.Step), []byte(strconv.Itoa(c.Generation))).String()
}
