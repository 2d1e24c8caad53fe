package manual

import (
	"net/http"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

// AddRazorpay adds an endpoint that stores Razorpay's webhooks for a consumer.
func AddRazorpay(mux *http.ServeMux, in *inbox.Inbox, secret string) error {
	hook, err := webhook.NewHandler(in, webhook.Razorpay(secret), webhook.Config{})
	if err != nil {
		return err
	}
	mux.Handle("POST /webhooks/razorpay", hook)
	return nil
}
