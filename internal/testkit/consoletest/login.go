package consoletest

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/login"
	"github.com/semel-go/semel/internal/operator/web"
)

// Password is that of both users of [Login].
const Password = "correct horse"

// Login returns the login of the command, in which ann may act and vera may view.
func Login(t *testing.T, publicURL string) *login.Form {
	t.Helper()
	const hash = "$2y$04$UNNUxngBkOJPn7g154jysuLJDUtgrrNI0GaBYdnicQ0CsfITb32T."
	path := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(path, []byte("ann:"+hash+":act\nvera:"+hash+":view\n"), 0o600))
	public, err := web.ParseAddress(publicURL)
	require.NoError(t, err)
	form, err := login.NewForm(t.Context(), path, public, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return form
}
