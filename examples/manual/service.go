package manual

import (
	"context"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
)

// Serve runs a consumer, a relay and the probes until the process gets SIGTERM.
func Serve(pool *pgxpool.Pool, source handler.Source, h handler.Func, publisher handler.Publisher) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	mux := http.NewServeMux()
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "payments", Source: source, Handler: h}},
		Relays:    []semel.Relay{{Publisher: publisher}},
		Servers:   []*http.Server{{Addr: ":8080", Handler: mux, ReadHeaderTimeout: 5 * time.Second}},
		Migrate:   true,
	})
	if err != nil {
		return err
	}
	mux.HandleFunc("GET /readyz", service.ServeReady)
	mux.HandleFunc("GET /livez", service.ServeLive)
	return service.Run(ctx)
}

// RunWithRefresh runs a service, and calls refresh every minute until the shutdown.
func RunWithRefresh(ctx context.Context, service *semel.Service, refresh func(context.Context)) error {
	return service.Run(ctx, func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(time.Minute):
				refresh(ctx)
			}
		}
	})
}
