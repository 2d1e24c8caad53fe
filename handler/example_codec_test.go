package handler_test

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"log"

	"github.com/semel-go/semel/handler"
)

// keyring is an AES-256-GCM codec that holds the current and earlier keys.
type keyring struct {
	keys    map[string]cipher.AEAD // by id; read-only while in use
	current string                 // id of the key that Encode uses
}

// add adds a 32-byte key, typically from a key management service.
func (k *keyring) add(id string, key []byte) error {
	block, err := aes.NewCipher(key)
	if err != nil {
		return err
	}
	k.keys[id], err = cipher.NewGCM(block)
	return err
}

func (k *keyring) Encode(_ context.Context, payload []byte) (stored []byte, keyID string, err error) {
	aead := k.keys[k.current]
	nonce := make([]byte, aead.NonceSize())
	if _, err := rand.Read(nonce); err != nil {
		return nil, "", err
	}
	return aead.Seal(nonce, nonce, payload, []byte(k.current)), k.current, nil
}

func (k *keyring) Decode(_ context.Context, stored []byte, keyID string) ([]byte, error) {
	aead := k.keys[keyID]
	if aead == nil {
		return nil, fmt.Errorf("there is no key %q", keyID) // an operator may restore it
	}
	n := aead.NonceSize()
	if len(stored) < n {
		return nil, handler.Permanent(errors.New("too short"))
	}
	payload, err := aead.Open(nil, stored[:n], stored[n:], []byte(keyID))
	if err != nil {
		return nil, handler.Permanent(err) // the data was modified: no key can decode it
	}
	return payload, nil
}

// An AES-GCM codec for inbox.Config.Codec, outbox.Writer.WithCodec and
// outbox.RelayConfig.Codec. After a key rotation, old payloads stay readable as
// long as the old key is kept.
func ExampleCodec() {
	ctx := context.Background()
	ring := &keyring{keys: map[string]cipher.AEAD{}, current: "2026-01"}
	if err := ring.add("2026-01", bytes.Repeat([]byte{1}, 32)); err != nil {
		log.Fatal(err)
	}
	var codec handler.Codec = ring
	old, oldKey, err := codec.Encode(ctx, []byte(`{"card":"4111111111111111"}`))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(oldKey, bytes.Contains(old, []byte("4111")))

	// To rotate, first add the new key in every process, then make it current.
	if err := ring.add("2027-01", bytes.Repeat([]byte{2}, 32)); err != nil {
		log.Fatal(err)
	}
	ring.current = "2027-01"
	stored, newKey, err := codec.Encode(ctx, []byte("new"))
	if err != nil {
		log.Fatal(err)
	}
	plain, err := codec.Decode(ctx, stored, newKey)
	fmt.Println(newKey, string(plain), err)
	plain, err = codec.Decode(ctx, old, oldKey)
	fmt.Println(oldKey, string(plain), err)

	delete(ring.keys, "2026-01") // too early, if anything is still stored with it
	_, err = codec.Decode(ctx, old, oldKey)
	fmt.Println(err)
	// Output:
	// 2026-01 false
	// 2027-01 new <nil>
	// 2026-01 {"card":"4111111111111111"} <nil>
	// there is no key "2026-01"
}
