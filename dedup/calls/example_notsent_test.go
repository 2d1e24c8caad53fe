package calls_test

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/semel-go/semel/dedup/calls"
)

func ExampleNotSent() {
	dial := func(context.Context) (net.Conn, error) { return nil, errors.New("connection refused") }

	var sendMail calls.Func = func(ctx context.Context, _ string) ([]byte, error) {
		conn, err := dial(ctx)
		if err != nil {
			return nil, calls.NotSent(err) // the server has seen nothing, so the ledger may try again
		}
		// Send the mail here. From now on an error stays unmarked, because its outcome is unknown.
		return nil, conn.Close()
	}

	_, err := sendMail(context.Background(), "")
	fmt.Println(err)
	// Output: connection refused
}
