package webhook_test

import (
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/semel-go/semel/transports/webhook"
)

// One payment can fail and then be captured. Its two events share a key, but not an id.
func ExampleRazorpay() {
	in, secret, mux := printer{}, "not-a-real-secret", http.NewServeMux()

	hook, err := webhook.NewHandler(in, webhook.Razorpay(secret), webhook.Config{})
	if err != nil {
		log.Fatal(err)
	}
	mux.Handle("POST /webhooks/razorpay", hook)

	for i, kind := range []string{"payment.failed", "payment.captured"} {
		event := `{"event":"` + kind + `","contains":["payment"],"payload":{"payment":{"entity":{"id":"pay_1"}}}}`
		r := httptest.NewRequest("POST", "/webhooks/razorpay", strings.NewReader(event))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-Razorpay-Event-Id", fmt.Sprint("event", i+1))
		if err := webhook.Razorpay(secret).Sign(r, time.Now()); err != nil {
			log.Fatal(err)
		}
		mux.ServeHTTP(httptest.NewRecorder(), r)
	}
	// Output:
	// store razorpay:event1 payment.failed pay_1
	// store razorpay:event2 payment.captured pay_1
}
