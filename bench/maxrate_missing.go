//go:build nomaxrate

package main

import (
	"errors"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
)

// setMaxRate lets build-old.sh build the other benchmarks against a revision without that setting.
func setMaxRate(*httpbreaker.Config, *calls.Ledger, int) error {
	return errors.New("this revision has no MaxRate: choose other benchmarks with RUN")
}
