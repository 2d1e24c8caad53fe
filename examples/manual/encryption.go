package manual

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"fmt"

	"github.com/semel-go/semel/handler"
)

// keyring is a codec that uses AES-GCM.
type keyring struct {
	keys    map[string]cipher.AEAD // by key id
	current string                 // the id of the key for new payloads
}

func (k keyring) Encode(_ context.Context, payload []byte) (stored []byte, keyID string, err error) {
	return k.keys[k.current].Seal(nil, nil, payload, nil), k.current, nil
}

func (k keyring) Decode(_ context.Context, stored []byte, keyID string) ([]byte, error) {
	key, found := k.keys[keyID]
	if !found {
		return nil, fmt.Errorf("there is no key %q", keyID) // an operator may restore it
	}
	payload, err := key.Open(nil, nil, stored, nil)
	if err != nil {
		return nil, handler.Permanent(err) // no key can decode modified data
	}
	return payload, nil
}

// NewCodec returns a codec that encrypts with a secret of 32 bytes.
func NewCodec(secret []byte) (handler.Codec, error) {
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	key, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, err
	}
	return keyring{keys: map[string]cipher.AEAD{"2026-01": key}, current: "2026-01"}, nil
}
