// Command serve starts PostgreSQL, prints SEMEL_TEST_DATABASE_URL with its value, and stops
// the server when standard input ends. The library's tests run it, because their module must
// not depend on this one.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/semel-go/semel/inbox/inboxtest/embedded"
)

func main() {
	url, stop, err := embedded.Start(context.Background(), os.Stderr)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer stop()
	fmt.Println("SEMEL_TEST_DATABASE_URL=" + url)
	_, _ = io.Copy(io.Discard, os.Stdin)
}
