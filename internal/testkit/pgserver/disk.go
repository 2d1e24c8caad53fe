package pgserver

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Disk is a file system of 64 MB that a test can fill.
type Disk struct{ dir string }

// MountDisk mounts a disk until the test ends. Call it before the start of the server that
// uses it. It skips the test if this user may not mount.
func MountDisk(tb testing.TB) *Disk {
	tb.Helper()
	dir, err := os.MkdirTemp("", "semel-disk-")
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, os.Remove(dir)) })
	if out, err := exec.CommandContext(tb.Context(), "mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", dir).CombinedOutput(); err != nil {
		tb.Skipf("a full disk needs the right to mount a tmpfs: %v: %s", err, out)
	}
	tb.Cleanup(func() { require.NoError(tb, exec.CommandContext(context.Background(), "umount", "-l", dir).Run()) })
	return &Disk{dir: dir}
}

// CreateTablespace gives a running server the tablespace "disk".
func (d *Disk) CreateTablespace(tb testing.TB, s *Server) {
	tb.Helper()
	location := filepath.Join(d.dir, "tablespace")
	require.NoError(tb, errors.Join(os.Mkdir(location, 0o700), own(location)))
	s.Exec(tb, `CREATE TABLESPACE disk LOCATION '`+location+`'`)
}

// TakeLog moves the write-ahead log of a stopped server to the disk.
func (d *Disk) TakeLog(tb testing.TB, s *Server) {
	tb.Helper()
	log := filepath.Join(s.dir, "data/pg_wal")
	out, err := s.command(tb.Context(), "mv", log, d.dir).CombinedOutput()
	require.NoError(tb, err, "%s", out)
	require.NoError(tb, os.Symlink(filepath.Join(d.dir, "pg_wal"), log))
}

// Fill uses up all free space.
func (d *Disk) Fill(tb testing.TB) {
	tb.Helper()
	require.ErrorIs(tb, os.WriteFile(filepath.Join(d.dir, "filler"), make([]byte, 64<<20), 0o600), syscall.ENOSPC)
}

// Free undoes [Disk.Fill].
func (d *Disk) Free(tb testing.TB) {
	tb.Helper()
	require.NoError(tb, os.Remove(filepath.Join(d.dir, "filler")))
}
