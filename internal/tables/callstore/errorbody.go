package callstore

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/msgrow"
)

// ErrorBody is the beginning of the body of a provider's last error, which often gives its reason.
// Package calls describes it.
type ErrorBody struct {
	// At is when the provider sent the body. It is zero if there is none.
	At time.Time

	// Bytes is the body. [Store.List] omits it. Encoded reports whether Bytes is still encoded
	// under the key KeyID, because the store has no codec that decodes it.
	Bytes   []byte
	Encoded bool
	KeyID   string
}

// decodeErrorBody leaves a body encoded if the codec fails. An operator can resolve the call without it.
func (s Store) decodeErrorBody(ctx context.Context, body *ErrorBody) {
	if s.codec == nil || !body.Encoded {
		return
	}
	decoded, err := msgrow.Payload{Bytes: body.Bytes, KeyID: body.KeyID, Encoded: true}.Decode(ctx, s.codec)
	if err == nil {
		body.Bytes, body.Encoded = decoded, false
	}
}
