//go:build notimers

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without timers.

func (*bench) timerLatency(context.Context) (result, error)  { return result{}, errors.ErrUnsupported }
func (*bench) timerOverview(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
func (*bench) accountPages(context.Context) (result, error)  { return result{}, errors.ErrUnsupported }
