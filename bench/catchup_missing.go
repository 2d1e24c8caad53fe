//go:build nolines

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without Config.Held.

func (*bench) catchUp(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
