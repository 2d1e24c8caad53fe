package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// errAltered is returned when a stored object does not match its hash.
var errAltered = errors.New("stored object does not match its hash")

// claims is the claim-check store. An event carries only the check, a URL that
// consumers redeem for the interchange. Objects are named by their hash, so
// writes are idempotent and changes are detected.
//
// This code deletes nothing. A failed post can leave an object that no row of
// interchanges refers to. It is safe to delete that after a few days.
type claims struct {
	store outbox.ArchiveStore
	base  string // the URL of the store
}

// put stores raw and returns its URL as the check.
func (c claims) put(ctx context.Context, raw []byte) (check string, err error) {
	name := objectName(raw)
	if err := c.store.Create(ctx, name, raw, time.Time{}); err != nil {
		return "", fmt.Errorf("write %d bytes to the claim-check store: %w", len(raw), err)
	}
	return c.base + "/" + name, nil
}

// redeem returns the bytes stored for a check.
func (c claims) redeem(ctx context.Context, check string) ([]byte, error) {
	name, ok := strings.CutPrefix(check, c.base+"/")
	if !ok {
		return nil, handler.Permanent(fmt.Errorf("redeem claim check %q: URL is outside the store %q", check, c.base))
	}
	raw, err := c.store.Read(ctx, name)
	if err == nil && objectName(raw) != name {
		err = handler.Permanent(errAltered)
	}
	if err != nil {
		return nil, fmt.Errorf("redeem claim check %q: %w", check, err)
	}
	return raw, nil
}

func objectName(raw []byte) string {
	sum := hashOf(raw)
	return sum[:2] + "/" + sum + ".edi"
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// fileURL is the URL of a folder.
func fileURL(dir string) string { return (&url.URL{Scheme: "file", Path: dir}).String() }
