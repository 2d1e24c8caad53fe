package main

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestMain(m *testing.M) { os.Exit(services.Run(m)) }
