// Command console stages incidents in a small shop, and serves Semel's console for them until Ctrl-C.
//
//	go run ./examples/console
//
// It starts a temporary PostgreSQL. With DATABASE_URL it uses a new schema there, which it drops at the end.
// A second page stands for the world outside: there the operator deploys a fix or restores a dependency.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/examples/internal/database"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/testkit/shop"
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
	err := run(ctx, *address, os.Stdout)
	interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
	stop()
	if err != nil && !interrupted {
		fmt.Fprintln(os.Stderr, "console:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, address string, out io.Writer) (err error) {
	listener, err := web.ListenLoopback(ctx, address)
	if err != nil {
		return fmt.Errorf("listen on %s: %w: choose another address with -listen", address, err)
	}
	defer func() { _ = listener.Close() }()
	server, err := database.Open(ctx, func(note string) { fmt.Fprintln(out, note) })
	if err != nil {
		return err
	}
	defer server.Close()
	config, err := pgxpool.ParseConfig(server.URL)
	if err != nil {
		return errors.New("DATABASE_URL is not valid for a pool") // the error may have the password
	}
	config.MaxConns = 16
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
	fmt.Fprintf(out, "staging incidents in schema %s\n", name)
	s, err := shop.Stage(ctx, pool, name, ordersPerStep)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	if err := s.AddSubscriptions(ctx); err != nil {
		return err
	}
	if err := s.AddReceipts(ctx); err != nil {
		return err
	}
	command := "semel status -schema " + name
	if server.Own { // the visitor's own URL is already set, and may have a password
		command = fmt.Sprintf("DATABASE_URL='%s' %s", server.URL, command)
	}
	fmt.Fprintf(out, "the command:         %s\n", command)
	page := console.New(pool, console.Config{Schema: name, Title: "shop, practice", Authorize: func(*http.Request) console.Access {
		return console.Access{Name: "you", View: true, Payloads: true, Decide: true}
	}})
	defer page.Close()
	mux := http.NewServeMux()
	mux.Handle("/console/", page)
	mux.Handle("/{$}", http.RedirectHandler("/console/", http.StatusSeeOther))
	mux.Handle("/outside", http.NewCrossOriginProtection().Handler(outside{s}))
	fmt.Fprintf(out, "the operator's page: http://%[1]s/console/\nfix outside causes:  http://%[1]s/outside\nSearch for cus_1, or open Waiting or Accounts. Ctrl-C ends this program.\n", listener.Addr())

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
