package blobstore

import (
	"errors"
	"time"

	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager/types"
)

// S3ObjectLock is a [Retain] for S3 buckets with Object Lock. It uses
// compliance mode, in which no user can delete the object or shorten its
// retention.
func S3ObjectLock(as func(any) bool, until time.Time) error {
	var request *transfermanager.UploadObjectInput
	if !as(&request) {
		return errors.New("lock an object: not an s3blob bucket")
	}
	request.ObjectLockMode = types.ObjectLockModeCompliance
	request.ObjectLockRetainUntilDate = &until
	return nil
}
