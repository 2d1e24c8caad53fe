//go:build noservice || notimers

package main

import (
	"context"
	"errors"
	"io"
)

// build-old.sh selects this file for a library without semel.Service or without timers.

func takeover(part) func(*bench, context.Context) (result, error) {
	return func(*bench, context.Context) (result, error) { return result{}, errors.ErrUnsupported }
}

func (*bench) chainLatency(context.Context) (result, error) { return result{}, errors.ErrUnsupported }

func replicaAsChild(context.Context, io.Writer) error { return errors.ErrUnsupported }
