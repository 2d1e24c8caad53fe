package login_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUsers_AsPeopleWriteThem(t *testing.T) {
	t.Parallel()

	for name, content := range map[string]string{
		"Plain":           annLine + veraLine,
		"Windows":         "\ufeff" + strings.ReplaceAll(annLine+veraLine, "\n", "\r\n"),
		"JoinedFiles":     "\ufeff" + annLine + "\ufeff" + veraLine,
		"NoLastNewline":   annLine + strings.TrimSpace(veraLine),
		"Comments":        "# the team\n\n \t\n  #" + veraLine + "ann:" + annHash + ":act # on call\nvera:" + veraHash + ":view\t# act\n\n",
		"Spaces":          "  ann : " + annHash + " : act \n\tvera:" + veraHash + " \n",
		"OtherBcryptTags": strings.Replace(annLine, "$2y$", "$2a$", 1) + strings.Replace(veraLine, "$2y$", "$2b$", 1),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, content)

			require.Equal(t, "ann"+acts, b.browser().signIn("ann", annPassword).sees())
			require.Equal(t, "vera"+views, b.browser().signIn("vera ", veraPassword).sees())
		})
	}
}

func TestUsers_Refused(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, content, want string }{
		{"OnlyComments", "#" + annLine, "lists no users"},
		{"FirstOfTwoMistakes", annLine + "\r\nben\ncleo\n", "line 3: expected name:hash:role"},
		{"MD5", annLine + "ben:$apr1$secret$oFXzEUEtqUw3nU6AtYGKD.", "line 2: the second field is not a bcrypt hash"},
		{"SHA", "ben:{SHA}secretiq8FBorTWAZ0jy6g129A=", "line 1: the second field is not a bcrypt hash"},
		{"Argon2", "ben:$argon2id$v=19$m=65536,t=3,p=4$secret$secret", "line 1: the second field is not a bcrypt hash"},
		{"PlainPassword", "ben:secret:act", "line 1: the second field is not a bcrypt hash"},
		{"NoHash", "ben::act", "line 1: the second field is not a bcrypt hash"},
		{"Cut", "ben:" + annHash[:59], "line 1: the second field is not a bcrypt hash"},
		{"DoubledDollars", strings.ReplaceAll(annLine, "$", "$$"), "line 1: the second field is not a bcrypt hash"},
		{"TooExpensive", strings.Replace(annLine, "$04$", "$31$", 1), "line 1: the bcrypt cost must be between 4 and 14"},
		{"OnlyHash", annHash, "line 1: expected name:hash:role"},
		{"RoleBeforeHash", "ann:act:" + annHash, "line 1: the second field is not a bcrypt hash"},
		{"UnknownRole", "ann:" + annHash + ":secret", "line 1: the role must be view or act"},
		{"JoinedLines", strings.TrimSpace(annLine) + annLine, "line 1: two users are on this line"},
		{"NoName", ":" + annHash, "line 1: the name is empty"},
		{"Latin1Name", "secr\xe9t:" + annHash, "line 1: the text is not UTF-8"},
		{"UTF16", "\xff\xfea\x00", "save it as UTF-8"},
		{"Huge", strings.Repeat("#\n", 1<<20), "is larger than"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, annLine)
			b.write(tt.content)

			err := b.start()

			require.ErrorContains(t, err, tt.want)
			require.NotRegexp(t, `secr|UNNUx`, strings.ReplaceAll(err.Error(), b.path, ""))
		})
	}
}

func TestUsers_ChangesTakeEffectAtOnce(t *testing.T) {
	t.Parallel()

	b := setup(t, annLine+veraLine)
	ann, vera := b.browser().signIn("ann", annPassword), b.browser().signIn("vera", veraPassword)

	b.write("ann:" + annHash + ":view\nvera:" + veraHash + ":act\n")
	require.Equal(t, "ann"+views, ann.sees())
	require.Equal(t, "vera"+acts, vera.sees())

	b.write("ann:" + veraHash + ":view\nvera:" + veraHash + ":act\n")
	require.Equal(t, "401", ann.sees(), "a new password, in a file of the same size")
	require.Equal(t, "vera"+acts, vera.sees())

	b.write(annLine)
	require.Equal(t, "401", vera.sees(), "removed")

	b.write(annLine + veraLine)
	require.Equal(t, "401", ann.sees(), "an ended session stays ended")
	require.Equal(t, "401", vera.sees())
}

// An edit that removes a user and has a mistake must not leave that user signed in.
func TestUsers_UnusableFileRefusesAll(t *testing.T) {
	t.Parallel()

	b := setup(t, annLine+veraLine)
	ann, vera := b.browser().signIn("ann", annPassword), b.browser().signIn("vera", veraPassword)

	b.write(annLine + "ben\n")
	require.Equal(t, "503", vera.sees())
	require.Equal(t, 503, b.browser().try("vera", veraPassword).Code)
	require.Len(t, b.log.Lines("cannot load the users file", "line 2"), 1)
	require.NoError(t, os.Remove(b.path))
	require.Equal(t, "503", ann.sees())

	// Kubernetes mounts a secret as a link.
	mounted := filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.WriteFile(mounted, []byte(annLine), 0o600))
	require.NoError(t, os.Symlink(mounted, b.path))
	require.Equal(t, "ann"+acts, ann.sees())
	require.Equal(t, "401", vera.sees())
}

// An administrator appends a second line for a user, as the help of semel passwd shows. It replaces the
// first line, and affects no other user.
func TestUsers_LastLineCounts(t *testing.T) {
	t.Parallel()

	b := setup(t, annLine+veraLine)
	ann, vera := b.browser().signIn("ann", annPassword), b.browser().signIn("vera", veraPassword)

	b.write(annLine + veraLine + "ann:" + veraHash + ":view\n")

	require.Equal(t, "vera"+views, vera.sees())
	require.Equal(t, "401", ann.sees())
	require.Equal(t, 401, b.browser().try("ann", annPassword).Code)
	require.Equal(t, "ann"+views, b.browser().signIn("ann", veraPassword).sees())
}

// An administrator removes a user's line to end a session, and restores it before any request arrives.
// The session stays ended, even if the file was unusable in between.
func TestUsers_RestoredLineRevivesNoSession(t *testing.T) {
	t.Parallel()

	for name, between := range map[string]string{"Removed": veraLine, "OnlyUser": "", "WithAMistake": veraLine + "#" + annLine + "ben\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				b := setup(t, annLine)
				go b.form.Watch(t.Context())
				ann := b.browser().signIn("ann", annPassword)
				time.Sleep(1500 * time.Millisecond)
				require.Equal(t, "ann"+acts, ann.sees())

				b.write(between)
				time.Sleep(time.Second)
				b.write(annLine)

				require.Equal(t, "401", ann.sees())
			})
		})
	}
}
