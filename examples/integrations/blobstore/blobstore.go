// Package blobstore implements an archive on any object storage that
// gocloud.dev/blob supports. It replaces outbox.DirectoryArchive:
//
//	bucket, err := blob.OpenBucket(ctx, "s3://archive?region=eu-central-1")
//	...
//	cfg := outbox.RelayConfig{Archive: blobstore.New(bucket, nil), Retention: 30 * 24 * time.Hour}
//
// Write-once behaviour relies on the service's conditional writes:
// If-None-Match on S3, a generation on Google Cloud, an ETag on Azure. Some
// S3-compatible servers ignore the condition, at least for multipart uploads
// (16 MB or more). Create therefore also checks for the object first. On such
// servers only simultaneous writers can overwrite each other, and an archiving
// purge verifies the object by reading it back.
//
// Use the fileblob driver only in tests. Its condition holds only within one
// process, and it does not sync to disk.
package blobstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/semel-go/semel/outbox"
)

// Retain asks the service to protect an object from deletion until the given
// time. The as function exposes the driver's request; see
// [blob.WriterOptions.BeforeWrite]. [S3ObjectLock] is an implementation.
type Retain func(as func(any) bool, until time.Time) error

// Store is an [outbox.ArchiveStore] in a bucket. It is safe for concurrent use.
type Store struct {
	bucket *blob.Bucket
	retain Retain
}

// New returns a store in bucket, which the caller must close. If retain is nil,
// the bucket's own rules decide retention. The requested time is still recorded
// in each object's metadata.
func New(bucket *blob.Bucket, retain Retain) *Store { return &Store{bucket, retain} }

// Create implements [outbox.ArchiveStore].
func (s *Store) Create(ctx context.Context, name string, data []byte, retainUntil time.Time) (err error) {
	if err := outbox.CheckObjectName(name); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("write object %q of the archive: %w", name, err)
		}
	}()
	if exists, err := s.compare(ctx, name, data); exists || err != nil {
		return err
	}
	opts := &blob.WriterOptions{ContentType: "application/octet-stream", IfNotExist: true}
	if !retainUntil.IsZero() {
		opts.Metadata = map[string]string{"retain-until": retainUntil.UTC().Format(time.RFC3339)}
	}
	if s.retain != nil && !retainUntil.IsZero() {
		opts.BeforeWrite = func(as func(any) bool) error { return s.retain(as, retainUntil) }
	}
	err = s.bucket.WriteAll(ctx, name, data, opts)
	if gcerrors.Code(err) == gcerrors.FailedPrecondition { // a concurrent writer created it
		_, err = s.compare(ctx, name, data)
	}
	return err
}

// compare reports whether the object exists. Different content is an error.
func (s *Store) compare(ctx context.Context, name string, data []byte) (exists bool, err error) {
	old, err := s.bucket.ReadAll(ctx, name)
	switch {
	case gcerrors.Code(err) == gcerrors.NotFound:
		return false, nil
	case err == nil && !bytes.Equal(old, data):
		err = outbox.ErrArchiveConflict
	}
	return true, err
}

// Read implements [outbox.ArchiveStore].
func (s *Store) Read(ctx context.Context, name string) ([]byte, error) {
	if err := outbox.CheckObjectName(name); err != nil {
		return nil, err
	}
	data, err := s.bucket.ReadAll(ctx, name)
	if gcerrors.Code(err) == gcerrors.NotFound {
		exists, bucketErr := s.bucket.IsAccessible(ctx) // NotFound may also mean a missing bucket
		switch {
		case bucketErr != nil:
			err = bucketErr
		case !exists:
			err = errors.Join(errors.New("bucket does not exist"), err)
		default:
			err = fmt.Errorf("%w (%w)", outbox.ErrNotArchived, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read object %q of the archive: %w", name, err)
	}
	return data, nil
}
