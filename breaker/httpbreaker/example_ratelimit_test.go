package httpbreaker_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
)

// This provider reports its rate limit with status 200 and a code in the body.
func ExampleConfig_rateLimit() {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"code": "THROTTLED", "seconds": 3}`)
	}))
	defer provider.Close()

	transport := httpbreaker.New(httpbreaker.Config{
		RateLimit: func(resp *http.Response) (time.Duration, bool) {
			var answer struct {
				Code    string
				Seconds int
			}
			err := json.NewDecoder(resp.Body).Decode(&answer)
			return time.Duration(answer.Seconds) * time.Second, err == nil && answer.Code == "THROTTLED"
		},
		Logger: slog.New(slog.DiscardHandler),
	})

	resp, err := transport.Client().Get(provider.URL)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(handler.RetryDelay(httpbreaker.Check(resp)))
	// Output: 3s true
}
