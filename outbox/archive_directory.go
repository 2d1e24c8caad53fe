package outbox

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"
	"time"
)

// DirectoryArchive is an [ArchiveStore] in a directory, for example
// outbox.DirectoryArchive("/archive"). The directory must exist, so that an
// unmounted disk does not start a new archive elsewhere. A mount point exists
// even without its disk, so use a directory below it. Subdirectories are created as
// needed. Names and links cannot escape the directory. The file system must
// support hard links.
//
// Files are read-only and have no other protection. The disk's operator must
// keep each object until the retain_until time in its manifest.
type DirectoryArchive string

const (
	fileMode   = 0o440
	folderMode = 0o750
)

// Create writes and syncs a temporary file, then links it under its final name.
// It never replaces an existing file.
func (d DirectoryArchive) Create(_ context.Context, name string, data []byte, _ time.Time) (err error) {
	defer d.explain(&err, "write", name)
	if err := CheckObjectName(name); err != nil {
		return err
	}
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	exists, err := sameFile(root, name, data)
	switch {
	case err != nil:
		return err
	case exists:
		// The file's writer may have crashed before it synced the file.
		return syncFile(root, name)
	}
	folder := path.Dir(name)
	if err := root.MkdirAll(folder, folderMode); err != nil {
		return err
	}
	draft := path.Join(folder, draftName(name, data))
	err = writeDraft(root, draft, data)
	if err == nil {
		err = root.Link(draft, name) // Unlike a rename, a link never replaces an existing file.
	}
	if err != nil {
		err = afterFailedWrite(root, name, data, err)
	}
	// The draft is also removed after a failure, because a full disk needs the room.
	if err := errors.Join(err, removeDraft(root, draft)); err != nil {
		return err
	}
	return syncFile(root, name)
}

// afterFailedWrite returns nil if a concurrent writer has created the same file. Such a writer
// may have linked the file first, removed the shared draft, or made that draft read-only.
func afterFailedWrite(root *os.Root, name string, data []byte, cause error) error {
	exists, err := sameFile(root, name, data)
	switch {
	case exists || err != nil:
		return err
	case errors.Is(cause, fs.ErrNotExist):
		return errors.New("a concurrent write was aborted: try again")
	}
	return cause
}

// Read returns the contents of a file.
func (d DirectoryArchive) Read(_ context.Context, name string) (data []byte, err error) {
	defer d.explain(&err, "read", name)
	if err := CheckObjectName(name); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, err
	}
	data, err = root.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w (%w)", ErrNotArchived, err)
	}
	return data, errors.Join(err, root.Close())
}

// explain adds the operation, the object and the directory to *err, unless it is nil.
func (d DirectoryArchive) explain(err *error, doing, name string) {
	if *err != nil {
		*err = fmt.Errorf("%s object %q of the archive in folder %q: %w", doing, name, string(d), *err)
	}
}

// sameFile reports whether the file exists with exactly this data. If it exists with other contents, the
// error is [ErrArchiveConflict].
func sameFile(root *os.Root, name string, data []byte) (exists bool, err error) {
	old, err := root.ReadFile(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !bytes.Equal(old, data):
		return false, ErrArchiveConflict
	}
	return true, nil
}

// draftName returns the name of the draft: the temporary file that Create links under the final name.
// The name is derived from the contents, so all writers of a draft write the same bytes. A draft left
// by a crash is overwritten.
func draftName(name string, data []byte) string {
	h := sha256.New()
	_, _ = io.WriteString(h, name+"\x00")
	h.Write(data)
	return ".draft-" + hex.EncodeToString(h.Sum(nil))
}

// writeDraft writes and syncs a draft. The draft is writable for its owner, so that a later call can
// overwrite it after a crash. [syncFile] makes the finished file read-only.
func writeDraft(root *os.Root, draft string, data []byte) (err error) {
	file, err := root.OpenFile(draft, os.O_CREATE|os.O_WRONLY, fileMode|0o200)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if _, err := file.Write(data); err != nil {
		return err
	}
	return file.Sync()
}

func removeDraft(root *os.Root, draft string) error {
	if err := root.Remove(draft); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// syncFile makes the file read-only and syncs its directories up to the root.
func syncFile(root *os.Root, name string) error {
	info, err := root.Stat(name)
	if err != nil {
		return err
	}
	if writable := info.Mode().Perm()&0o222 != 0; writable {
		if err := root.Chmod(name, fileMode); err != nil {
			return err
		}
	}
	for folder := path.Dir(name); ; folder = path.Dir(folder) {
		if err := syncFolder(root, folder); err != nil {
			return err
		}
		if folder == "." {
			return nil
		}
	}
}

func syncFolder(root *os.Root, folder string) error {
	// Windows cannot sync a directory.
	if runtime.GOOS == "windows" {
		return nil
	}
	opened, err := root.Open(folder)
	if err != nil {
		return err
	}
	return errors.Join(opened.Sync(), opened.Close())
}
