//go:build nosqltx

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without package sqltx.
func (*bench) sqlTx(context.Context) (result, error) { return result{}, errors.ErrUnsupported }
