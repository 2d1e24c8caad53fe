//go:build nobatch

package main

import (
	"errors"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// build-old.sh selects this file for a library without the batch API.

func setMaxBatch(_ *inbox.Config, n int) error {
	if n > 1 {
		return errors.ErrUnsupported
	}
	return nil
}

func setBasedHandler() handler.Func       { return nil }
func processBatch(*inbox.Inbox) batchFunc { return nil }
func batchDetails(...*inbox.Inbox) string { return "" }
