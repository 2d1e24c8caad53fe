package gormtx_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
)

// The tests do not look for leaks, because the goroutine of GORM's statement cache never ends.
func TestMain(m *testing.M) { os.Exit(services.Run(m)) }
