package manual

import (
	"context"

	"github.com/google/uuid"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// EventID returns the same id each time a message is handled. Pass the handler's ctx,
// and a name that differs for each event of that message, such as "reserved/line-2".
func EventID(ctx context.Context, name string) string {
	cause := handler.CauseFrom(ctx)
	if cause == nil || cause.Message == nil { // HTTP code has no message
		return outbox.NewID()
	}
	return uuid.NewSHA1(cause.MessageID, []byte(cause.Consumer+"\x00"+name)).String()
}
