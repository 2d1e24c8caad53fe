package sqltx_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/semel-go/semel/internal/services"
)

func TestMain(m *testing.M) {
	services.SkipExamples()
	// With any driver, database/sql leaves this goroutine behind after a panic in a query.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("database/sql.(*Tx).rollback"))
}
