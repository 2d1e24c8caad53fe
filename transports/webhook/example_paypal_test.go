package webhook_test

import (
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/semel-go/semel/transports/webhook"
)

// In a test, a key of your own replaces PayPal's certificates. In production, leave TestKey unset.
func ExamplePayPal() {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		fmt.Println(err)
		return
	}
	preset := webhook.PayPal(webhook.PayPalConfig{TestKey: key}, "HOOK0EXAMPLE00001")
	hook, err := webhook.NewHandler(printer{}, preset, webhook.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}

	event := `{"id":"WH-1","event_type":"PAYMENT.CAPTURE.COMPLETED","resource":{"id":"CAPTURE1"}}`
	r := httptest.NewRequest("POST", "/webhooks/paypal", strings.NewReader(event))
	r.Header.Set("Content-Type", "application/json")
	if err := preset.Sign(r, time.Now()); err != nil {
		fmt.Println(err)
	}
	w := httptest.NewRecorder()
	hook.ServeHTTP(w, r)
	fmt.Println(w.Code)
	// Output:
	// store paypal:WH-1 PAYMENT.CAPTURE.COMPLETED CAPTURE1
	// 200
}
