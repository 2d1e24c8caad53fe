//go:build nobuckets

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without buckets.

func (*bench) twoDatabases(context.Context) (result, error)  { return result{}, errors.ErrUnsupported }
func (*bench) fourDatabases(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
