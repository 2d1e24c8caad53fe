// Command incidents stages six incidents in a small shop and serves the
// operator's page for them, so that a new operator can try it.
//
//	DATABASE_URL=postgres://... go run ./internal/suite/incidents
//
// It works in a new schema, which it drops when it is interrupted. A second page
// stands for the world outside: there the operator deploys a fix or restores a
// dependency.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/suite/incidents/shop"
	"github.com/semel-go/semel/schema"
)

// The shop has 30 orders in five minutes, in its history and afterwards.
const (
	ordersPerStep = 30
	orderEvery    = 10 * time.Second
)

func main() {
	address := flag.String("listen", "127.0.0.1:8643", "loopback `address` to listen on")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *address)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "incidents:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, address string) (err error) {
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil || os.Getenv("DATABASE_URL") == "" {
		return errors.New("set $DATABASE_URL to a database in which this program may create a schema")
	}
	listener, err := web.ListenLoopback(ctx, address)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", address, err)
	}
	config.MaxConns = 12
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	name := fmt.Sprintf("incidents_%d", time.Now().UnixNano())
	if _, err := schema.Up(ctx, pool, name, schema.Version); err != nil {
		return err
	}
	defer func() {
		_, dropErr := pool.Exec(context.WithoutCancel(ctx), "DROP SCHEMA "+name+" CASCADE")
		err = errors.Join(err, dropErr)
	}()
	fmt.Printf("staging six incidents in schema %s\n", name)
	s, err := shop.Stage(ctx, pool, name, ordersPerStep)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	page := console.New(pool, console.Config{Schema: name, Title: "shop, practice", Authorize: func(*http.Request) console.Access {
		return console.Access{Name: "you", View: true, Payloads: true, Decide: true}
	}})
	defer page.Close()
	mux := http.NewServeMux()
	mux.Handle("/console/", page)
	mux.Handle("/{$}", http.RedirectHandler("/console/", http.StatusSeeOther))
	mux.Handle("/outside", http.NewCrossOriginProtection().Handler(outside{s}))
	fmt.Printf("the operator's page: http://%[1]s/console/\nfix outside causes:  http://%[1]s/outside\n", listener.Addr())

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return web.Serve(ctx, listener, web.GuardHost(mux, "")) })
	group.Go(func() error { return trade(ctx, s) })
	return group.Wait()
}

// trade sends new orders until ctx ends.
func trade(ctx context.Context, s *shop.Shop) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(orderEvery):
		}
		if err := s.Order(ctx, 1); err != nil && ctx.Err() == nil {
			return err
		}
	}
}
