package outbox

import (
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// A concurrent writer linked the shared draft and made it read-only. A writer without root
// could not open that draft, and failed although the file was complete.
func TestDirectoryArchive_LostRace(t *testing.T) {
	t.Parallel()

	root, err := os.OpenRoot(t.TempDir())
	require.NoError(t, err)
	defer func() { require.NoError(t, root.Close()) }()
	require.NoError(t, root.WriteFile("written", []byte("events"), fileMode))

	require.NoError(t, afterFailedWrite(root, "written", []byte("events"), fs.ErrPermission))
	require.ErrorIs(t, afterFailedWrite(root, "written", []byte("others"), fs.ErrPermission), ErrArchiveConflict)
	require.ErrorIs(t, afterFailedWrite(root, "missing", []byte("events"), fs.ErrPermission), fs.ErrPermission)
	require.ErrorContains(t, afterFailedWrite(root, "missing", []byte("events"), fs.ErrNotExist), "try again")
}
