//go:build !linux

package database

import (
	"context"
	"errors"
)

// Supervise returns false: this platform has no embedded server.
func Supervise() bool { return false }

func start(context.Context, func(string)) (*Server, error) {
	return nil, errors.New("embedded PostgreSQL requires Linux: set DATABASE_URL to a running server, for example postgres://user:password@localhost:5432/postgres")
}
