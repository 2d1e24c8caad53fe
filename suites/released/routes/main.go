// Command routes reads lines such as "GET /dead" and prints those that the
// console's handler serves. The script released.sh uses it to record the routes
// of a release, and to check them later.
//
// The handler gets a closed pool. A page therefore reports an unavailable
// database, and never a missing job or letter. Only an unknown path causes a
// 404, and only a wrong method a 405.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/console"
)

func main() {
	if err := run(context.Background(), os.Stdin, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, in io.Reader, out io.Writer) error {
	pool, err := pgxpool.New(ctx, "host=127.0.0.1")
	if err != nil {
		return fmt.Errorf("create pool: %w", err)
	}
	pool.Close()
	h := console.New(pool, console.Config{
		Authorize: func(*http.Request) console.Access {
			return console.Access{Name: "ann", View: true, Payloads: true, Decide: true}
		},
		Logger: slog.New(slog.DiscardHandler),
	})
	defer h.Close()

	// A handler that refuses a request before routing it would seem to serve everything.
	for _, route := range []string{"GET /no-such-page", "POST /no-such-action", "DELETE /"} {
		if serves(ctx, h, route) {
			return fmt.Errorf("the console answers %q with neither 404 nor 405, so a missing route cannot be detected", route)
		}
	}

	lines := bufio.NewScanner(in)
	for lines.Scan() {
		if !serves(ctx, h, lines.Text()) {
			continue
		}
		if _, err := fmt.Fprintln(out, lines.Text()); err != nil {
			return fmt.Errorf("print route: %w", err)
		}
	}
	return lines.Err()
}

func serves(ctx context.Context, h http.Handler, route string) bool {
	method, path, _ := strings.Cut(route, " ")
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, method, path, nil))
	return answer.Code != http.StatusNotFound && answer.Code != http.StatusMethodNotAllowed
}
