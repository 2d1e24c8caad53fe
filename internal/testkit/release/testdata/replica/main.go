// This program is a worker with default settings. The inbox's tests build it in this tree, and in that of the last release.
//
// Its arguments are the database, the schema and a URL. Each run of a message requests that URL, so
// the test decides when and how it ends. Each line of input takes all connections of the pool for 30 s.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

type order struct{}

func (order) Validate() error { return nil }

func main() {
	ctx := context.Background()
	config := must(pgxpool.ParseConfig(os.Args[1]))
	config.MaxConns = 7
	pool := must(pgxpool.NewWithConfig(ctx, config))
	ledger := must(calls.New(pool, calls.Config{Schema: os.Args[2]}))
	call := func(keyTTL time.Duration) handler.Func {
		return handler.Prepared(func(ctx context.Context, _ order, msg *handler.Message) ([]byte, error) {
			return ledger.Do(ctx, msg, "pay", request, calls.Options{KeyTTL: keyTTL})
		}, effect)
	}
	in := must(inbox.New(pool, "shipping", handler.Mux(map[string]handler.Func{
		"keyed":   call(24 * time.Hour),
		"keyless": call(calls.NoKeys),
		"bare":    handler.Prepared(func(ctx context.Context, _ order, _ *handler.Message) ([]byte, error) { return request(ctx, "") }, effect),
		"plain": func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if _, err := request(ctx, ""); err != nil {
				return err
			}
			return effect(ctx, tx, order{}, nil, msg)
		},
	}, nil), inbox.Config{Schema: os.Args[2]}))
	go func() { log.Fatal(in.Work(ctx)) }()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for range config.MaxConns {
			time.AfterFunc(30*time.Second, must(pool.Acquire(ctx)).Release)
		}
		fmt.Println("exhausted")
	}
}

func request(ctx context.Context, key string) ([]byte, error) {
	cause := handler.CauseFrom(ctx)
	url := fmt.Sprintf("%s?id=%s&attempt=%d&key=%s", os.Args[3], cause.Message.ID, cause.Attempt, key)
	req := must(http.NewRequestWithContext(ctx, http.MethodPost, url, nil))
	req.Header.Set("Request-Id", key) // for the ledger; with Idempotency-Key, net/http would resend the request itself
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return nil, nil
	case http.StatusTooEarly:
		return nil, handler.RetryAfter(30*time.Minute, errors.New("not yet"))
	case http.StatusGone:
		os.Exit(3)
	}
	return nil, errors.New(response.Status)
}

func effect(ctx context.Context, tx pgx.Tx, _ order, _ []byte, msg *handler.Message) error {
	table := pgx.Identifier{os.Args[2], "effects"}.Sanitize()
	_, err := tx.Exec(ctx, `INSERT INTO `+table+` VALUES ($1, $2)`, msg.ID, handler.CauseFrom(ctx).Attempt)
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
