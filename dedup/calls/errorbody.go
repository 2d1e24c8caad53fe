package calls

import (
	"context"
	"errors"
	"log/slog"
	"unicode/utf8"

	"github.com/semel-go/semel/internal/msgrow"
)

// maxErrorBody bounds an error body before it is encoded, in bytes.
const maxErrorBody = 4 << 10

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
		l.cfg.Logger.WarnContext(ctx, "could not store the provider's error response body", slog.String("step", t.call.Step),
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
