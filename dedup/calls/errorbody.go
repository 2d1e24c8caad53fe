package calls

import (
	"context"
	"errors"
	"log/slog"
	"time"
	"unicode/utf8"

	"github.com/semel-go/semel/internal/msgrow"
)

// maxErrorBody bounds an error body before it is encoded, in bytes.
const maxErrorBody = 4 << 10

// ErrorBody is the beginning of the body of a provider's last error, which often gives its reason.
// The ledger takes up to 4 KB from the error's method ResponseBody() []byte.
//
// A body may echo the request, so treat it like a payload. The ledger encodes it with [Config.Codec].
// It is deleted when the call is done or purged, and when its message's dead letter is redacted or purged.
//
// The provider's next error replaces the body. No log, trace or event of a dead letter contains it. The
// console shows it only to a user with the right to see payloads, and records each look. The command
// semel cannot decode it. So if you use a codec, read it in your own console, and set
// console.Config.Codec. Without the ledger, only httpbreaker.StatusError has the body.
type ErrorBody struct {
	// At is when the provider sent the body. It is zero if there is none.
	At time.Time

	// Bytes is the body. [Store.List] omits it. Encoded reports whether Bytes is still encoded
	// under the key KeyID, because the store has no codec that decodes it.
	Bytes   []byte
	Encoded bool
	KeyID   string
}

// bodyOf returns the body of the provider's answer in err, and whether err has an answer.
func bodyOf(err error) (body []byte, answered bool) {
	var answer interface{ ResponseBody() []byte }
	if !errors.As(err, &answer) {
		return nil, false
	}
	return answer.ResponseBody(), true
}

// encodeErrorBody returns the stored form of the try's error body. It drops a body that the
// codec cannot encode, because the outcome of the call must still be recorded.
func (l *Ledger) encodeErrorBody(ctx context.Context, t *try) msgrow.Payload {
	if len(t.errorBody) == 0 {
		return msgrow.Payload{}
	}
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	encoded, err := msgrow.Encode(bounded, l.cfg.Codec, beginningOf(t.errorBody))
	if err != nil {
		l.cfg.Logger.WarnContext(ctx, "body of the provider's error not kept", slog.String("step", t.call.Step),
			slog.String("consumer", t.call.Consumer), slog.String("message_id", t.call.MessageID.String()), slog.Any("error", err))
		return msgrow.Payload{}
	}
	return encoded
}

// beginningOf returns at most maxErrorBody bytes. It drops a character that this limit, or the equal
// one of package httpbreaker, has split. Otherwise operators would see the text as a hex dump.
func beginningOf(body []byte) []byte {
	if len(body) < maxErrorBody {
		return body
	}
	for split := range utf8.UTFMax {
		if text := body[:maxErrorBody-split]; utf8.Valid(text) {
			return text
		}
	}
	return body[:maxErrorBody]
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
