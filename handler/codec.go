package handler

import (
	"context"
	"errors"
)

// Codec encodes the payloads stored in the inbox, the dead letters and the
// outbox, so that tables and backups hold no plaintext. Handlers and publishers
// see the original payload.
//
// Only payloads are encoded. Ids, types, keys, headers and error texts are
// stored unchanged, because operators and Semel query them.
//
// A Codec must be safe for concurrent use. It must be fast, because it may be called while a
// transaction is open. Cache keys that come from a service. ctx bounds the wait for a key. It must
// accept payloads up to the consumer's MaxPayload. A message that it cannot encode is never
// acknowledged.
//
// # Data that stays readable
//
// Error texts are not encoded, and an error of the database driver can quote values of a payload. The
// decoding errors of [JSON] never quote one. If an operator supplies the result of a call with the command
// "semel calls resolve", that result stays plain. The fingerprint of an encoded timer covers only its type.
//
// For a request with an idempotency key, Semel stores a hash of the method, path and body. No setting
// replaces that hash. The request's account, key, route and status stay readable.
//
// The semel CLI shows only the size and the key id of an encoded payload. It can still replay,
// discard and assign dead letters. It cannot publish an encoded event: the attempts fail, and the
// aggregate waits. Your own tools read dead letters with dlq.Store.WithCodec.
//
// # Keys in use
//
// A message or an event names its key in the [HeaderKeyID] header. Calls, timers, responses and the edits
// of dead letters have a column for it. docs/guides/encryption.md has a query that lists all those keys.
//
// # Failures
//
//   - If a message cannot be encoded, it stays unacknowledged and the failure does not count as an
//     attempt. Store and Process return the inbox's ErrOutage.
//   - If a provider's error response cannot be encoded, the call's outcome is recorded without it,
//     and Semel logs a warning.
//   - If an event cannot be encoded, Write returns the error.
//   - If a response cannot be encoded or decoded, the request gets 500, or 503 if the error is
//     marked [Unavailable]. Nothing commits.
//   - If a stored message cannot be decoded, it waits 10 minutes before its next try, which does
//     not count as an attempt. If the error is marked [Unavailable], it is retried sooner.
//   - If a dead letter cannot be decoded, Inbox.Replay returns the error and changes nothing. Use
//     "semel dlq replay", so that a process with the key handles it.
//   - If an event cannot be decoded, the attempt fails and its aggregate waits. An error marked
//     [Unavailable] does not count as an attempt. An error marked [Permanent] quarantines the
//     event.
type Codec interface {
	// Encode returns the stored form of payload and the id of the key used. The
	// key id is text of at most 255 bytes and is stored unencrypted. payload may
	// be empty but is never nil, because tombstones are not encoded. Encode must
	// not modify payload, or modify stored after returning.
	//
	// If Encode fails, nothing is stored: the message is not acknowledged, or the writer of the
	// event gets the error. The error must not contain the payload.
	Encode(ctx context.Context, payload []byte) (stored []byte, keyID string, err error)

	// Decode returns the payload that Encode stored under keyID. An old key must
	// stay available as long as any payload is stored under it.
	//
	// An error marked by [Unavailable] means that the key is temporarily
	// unavailable. An error marked by [Permanent] means that no key can decode the
	// payload. The stored data is kept in both cases.
	Decode(ctx context.Context, stored []byte, keyID string) (payload []byte, err error)
}

// ErrCodec is wrapped by the error for a payload that could not be encoded or
// decoded. Either the [Codec] failed or none is configured.
var ErrCodec = errors.New("payload codec error")

// HeaderKeyID is the header that names the key of a stored payload. It serves
// Semel's own stores. It exists only in the tables and is removed when the
// message is loaded. An incoming header with this name is treated as an
// ordinary header. The internal one has a reserved tag, an asterisk.
const HeaderKeyID = "semel-key-id"
