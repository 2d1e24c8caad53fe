package webhook_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

// keyPrinter stands in for an inbox.
type keyPrinter struct{}

func (keyPrinter) Store(_ context.Context, msg *handler.Message) (handler.Outcome, error) {
	fmt.Printf("fetch %s\n", msg.Key)
	return handler.Stored, nil
}

// A payment and its refund send the same call. Each call tells the handler to fetch the payment.
func ExampleMollieClassic() {
	const token = "example-token-of-your-own"
	in, mux := keyPrinter{}, http.NewServeMux()

	hook, err := webhook.NewHandler(in, webhook.MollieClassic(token), webhook.Config{})
	if err != nil {
		log.Fatal(err)
	}
	mux.Handle("POST /webhooks/mollie", hook) // webhookUrl: https://shop.example/webhooks/mollie?token=...

	for range 2 {
		r := httptest.NewRequest(http.MethodPost, "/webhooks/mollie?token="+token, strings.NewReader("id=tr_example"))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		mux.ServeHTTP(httptest.NewRecorder(), r)
	}
	// Output:
	// fetch tr_example
	// fetch tr_example
}
