package breaker_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
)

// After three consecutive failures, the breaker rejects calls to the bank.
func ExampleBreaker_Do() {
	bank := breaker.New("bank", breaker.Config{OpenFor: time.Minute})
	charge := func(context.Context) error { return errors.New("connection reset") }

	for range 4 {
		err := bank.Do(context.Background(), charge)
		if errors.Is(err, breaker.ErrOpen) {
			fmt.Println("not sent")
			continue
		}
		fmt.Println(err)
	}
	fmt.Println(bank.Name(), "is", bank.State())
	// Output:
	// connection reset
	// connection reset
	// connection reset
	// not sent
	// bank is open
}
