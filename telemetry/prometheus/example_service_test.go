package prometheus_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/outbox"
	semelprom "github.com/semel-go/semel/telemetry/prometheus"
	"github.com/semel-go/semel/transports/memory"
)

// A service handles one message, and publishes its event.
func Example_service() {
	pool, done := exampledb.Open()
	defer done()
	markPaid := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "42", Type: "order.paid"})
	}
	publisher, mux := memory.NewQueue("events"), http.NewServeMux()

	collector, err := semelprom.New(semelprom.Config{Backlog: pool})
	if err != nil {
		log.Fatal(err)
	}
	prometheus.MustRegister(collector)
	mux.Handle("/metrics", promhttp.Handler())

	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "payments", Handler: markPaid}},
		Relays:    []semel.Relay{{Publisher: publisher}},
		Telemetry: collector,
	})
	if err != nil {
		log.Fatal(err)
	}

	defer prometheus.Unregister(collector)
	ctx, shutDown := context.WithCancel(context.Background())
	defer shutDown()
	err = service.Run(ctx, func(ctx context.Context) error {
		defer shutDown()
		_, err := service.Inbox("payments").Process(ctx, &handler.Message{ID: "evt_1"})
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	page := httptest.NewRecorder()
	mux.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(page.Body.String()) {
		if strings.HasPrefix(line, "semel_consumer_duration_seconds_count") || strings.HasPrefix(line, "semel_relay_published") {
			fmt.Print(line)
		}
	}
	// Output:
	// semel_consumer_duration_seconds_count{consumer="payments",outcome="processed"} 1
	// semel_relay_published_events_total{aggregate_type="order"} 1
}
