//go:build noqueued

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without handler.Queued.
func (*bench) queuedAgainstBaseline(context.Context) (result, error) {
	return result{}, errors.ErrUnsupported
}

func (*bench) queuedAgainstInline(context.Context) (result, error) {
	return result{}, errors.ErrUnsupported
}

func (*bench) queuedKafka(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
