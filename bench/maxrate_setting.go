//go:build !nomaxrate

package main

import (
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
)

func setMaxRate(cfg *httpbreaker.Config, ledger *calls.Ledger, perSecond int) error {
	cfg.MaxRate = ledger.Rate(perSecond, time.Second)
	return nil
}
