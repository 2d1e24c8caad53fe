//go:build noservice

package main

import (
	"context"
	"errors"
)

// build-old.sh selects this file for a library without semel.Service.

func (*bench) manyTenants(context.Context) (result, error) { return result{}, errors.ErrUnsupported }

func (*bench) lockedTenant(context.Context) (result, error) { return result{}, errors.ErrUnsupported }

func (*bench) service(context.Context, *database, broker) (result, error) {
	return result{}, errors.ErrUnsupported
}

func (*bench) remoteService(context.Context, *database, broker) (result, error) {
	return result{}, errors.ErrUnsupported
}
