package main_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// echoes reports whether the terminal shows typed characters.
func (term *terminal) echoes(t *testing.T) bool {
	t.Helper()
	var modes syscall.Termios
	ioctl(t, term.keyboard.(*os.File), syscall.TCGETS, unsafe.Pointer(&modes))
	return modes.Lflag&syscall.ECHO != 0
}

// With term.ReadPassword, Ctrl-D did not end the prompt. The echo was also still on
// when a prompt appeared, so the terminal could show the answer of a script.
func TestPasswd_InTerminal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, again, want string
		code              int
	}{
		{name: "Equal", again: "correct horse\n", want: "ann:$2a$"},
		{name: "Different", again: "correct house\n", want: "the two passwords differ", code: 1},
		{name: "CtrlC", again: "correct\x03", want: "read the password", code: 1},
		{name: "CtrlD", again: "\x04", want: "read the password", code: 1},
		{name: "Erased", again: "wrong\x15correct horsx\x7fe\r", want: "ann:$2a$"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			term := startInTerminal(t, program(t.Context(), "", "passwd", "ann"), 80)
			answer := func(prompt, keys string) {
				term.await(t, prompt)
				require.False(t, term.echoes(t))
				term.press(t, keys)
			}

			answer("Password:", "correct horse\n")
			answer("Again:", tt.again)

			term.await(t, tt.want)
			require.Equal(t, tt.code, term.wait())
			require.NotContains(t, term.screen(), "correct")
			require.True(t, term.echoes(t))
		})
	}
}

// An editor has saved the file of users without a final line break. The appended user still gets a line of its own.
func TestPasswd_Appends(t *testing.T) {
	t.Parallel()

	for before, want := range map[string]string{"": "carl:", "# users": "# users\ncarl:", "# users\n": "# users\ncarl:"} {
		path := filepath.Join(t.TempDir(), "users")
		require.NoError(t, os.WriteFile(path, []byte(before), 0o600))
		users, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		require.NoError(t, err)
		cmd := program(t.Context(), "", "passwd", "carl")
		cmd.Stdin, cmd.Stdout = strings.NewReader("correct horse\n"), users

		require.NoError(t, cmd.Run())

		require.NoError(t, users.Close())
		after, err := os.ReadFile(path)
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(string(after), want), "%q", after)
	}
}

// An operator changes the password of a user who may act, and names no role. That user keeps the role.
func TestPasswd_KeepsTheRole(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	path := filepath.Join(t.TempDir(), "users")
	users, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	require.NoError(t, err)
	for _, args := range []string{"ann -role act", "ann", "vera", "ann -role view", "ann"} {
		cmd := program(t.Context(), "", strings.Fields("passwd "+args)...)
		cmd.Stdin, cmd.Stdout = strings.NewReader("correct horse\n"), users
		require.NoError(t, cmd.Run())
	}
	require.NoError(t, users.Close())

	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Regexp(t, `^ann:.*:act\nann:.*:act\nvera:.*:view\nann:.*:view\nann:.*:view\n$`, string(content))

	piped, err := runPasswd(t, "correct horse\n", "ann")
	require.NoError(t, err)
	require.Contains(t, piped, "this line has the role view")
}
