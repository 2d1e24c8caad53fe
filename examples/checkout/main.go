// Checkout is the payment service that docs/guides/payments.md builds. It takes
// orders, charges their cards at a provider, and publishes each change to Kafka.
package main

import (
	"cmp"
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgxpool"
)

// settings are the addresses and secrets of one deployment.
type settings struct {
	listen, apiToken                        string
	providerURL, providerKey, webhookSecret string
	brokers                                 []string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	config, err := pgxpool.ParseConfig(required("DATABASE_URL"))
	if err != nil {
		return err
	}
	config.MaxConns = 20 // 6 workers for each of the three consumers
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	return serve(ctx, pool, http.NewServeMux(), settings{
		listen:        cmp.Or(os.Getenv("LISTEN"), "localhost:8080"),
		apiToken:      required("API_TOKEN"),
		providerURL:   required("PROVIDER_URL"),
		providerKey:   required("PROVIDER_KEY"),
		webhookSecret: required("WEBHOOK_SECRET"),
		brokers:       strings.Fields(strings.ReplaceAll(required("KAFKA_BROKERS"), ",", " ")),
	})
}

// required returns an environment variable, and ends the program if it is empty.
func required(name string) string {
	value := os.Getenv(name)
	if value == "" {
		log.Fatalf("%s is not set", name)
	}
	return value
}
