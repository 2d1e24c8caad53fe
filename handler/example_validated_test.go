package handler_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

type refund struct {
	Cents int64 `json:"cents"`
}

func (r refund) Validate() error {
	if r.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

func ExampleValidated() {
	h := handler.Validated(func(_ context.Context, _ pgx.Tx, r refund, _ *handler.Message) error {
		fmt.Println("refund of", r.Cents)
		return nil
	})

	for _, payload := range []string{`{"cents":500}`, `{"cents":-1}`} {
		if err := h(context.Background(), nil, &handler.Message{Payload: []byte(payload)}); err != nil {
			fmt.Println(err)
		}
	}
	// Output:
	// refund of 500
	// payload is invalid: cents must be positive
}
