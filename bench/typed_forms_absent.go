//go:build untyped

package main

import "github.com/semel-go/semel/handler"

// build-old.sh selects this file for a revision without the packages jobs and provider. The typed forms of
// the current code are then compared with the untyped forms of that revision.

func (db *database) typedJobs() jobForm { return db.untypedJobs() }

func (db *database) typedCall(server testServer) (handler.Func, error) { return db.untypedCall(server) }
