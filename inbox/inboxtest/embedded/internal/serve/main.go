// Command serve starts PostgreSQL, prints its connection string, and stops it when
// standard input ends. "make test" runs it, because the library's module must not
// depend on this one.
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
	fmt.Println(url)
	_, _ = io.Copy(io.Discard, os.Stdin)
}
