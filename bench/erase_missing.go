//go:build noerase

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without erasure.

func (*bench) erase(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
