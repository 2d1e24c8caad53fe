package main

import (
	"context"
	"strings"
	"time"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// archive adds the crash points around writes to the archive.
type archive struct {
	outbox.DirectoryArchive
	trap *trap
}

// Create implements [outbox.ArchiveStore].
func (a *archive) Create(ctx context.Context, name string, data []byte, until time.Time) error {
	isObject := strings.HasSuffix(name, ".gz")
	if isObject && a.trap.triggers(wire.MidWrite) {
		undo, err := dieAfterBytes(len(data) / 2)
		if err != nil {
			return err
		}
		defer undo() // reached if another process already wrote the object
	}
	if err := a.DirectoryArchive.Create(ctx, name, data, until); err != nil {
		return err
	}
	if isObject {
		a.trap.pass(wire.ObjectWritten)
	} else {
		a.trap.pass(wire.ManifestWritten)
	}
	return nil
}
