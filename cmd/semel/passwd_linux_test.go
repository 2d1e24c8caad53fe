package main_test

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

// echoes reports whether the terminal shows typed characters.
func (term *terminal) echoes(t *testing.T) bool {
	t.Helper()
	var modes syscall.Termios
	ioctl(t, term.keyboard.(*os.File), syscall.TCGETS, unsafe.Pointer(&modes))
	return modes.Lflag&syscall.ECHO != 0
}

func TestPasswd_InTerminal(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, again, want string
		code              int
	}{
		{name: "Equal", again: "correct horse\n", want: "ann:$2a$"},
		{name: "Different", again: "correct house\n", want: "the two passwords differ", code: 1},
		{name: "CtrlC", again: "correct\x03", want: "read the password", code: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			term := startInTerminal(t, program(t.Context(), "", "passwd", "ann"), 80)
			answer := func(prompt, keys string) {
				testkit.Await(t, "the echo is off at "+prompt, func() bool { return strings.Contains(term.output.String(), prompt) && !term.echoes(t) })
				term.press(t, keys)
			}

			answer("Password:", "correct horse\n")
			answer("Again:", tt.again)

			require.Equal(t, tt.code, term.wait())
			require.Contains(t, term.screen(), tt.want)
			require.NotContains(t, term.screen(), "correct")
			require.True(t, term.echoes(t))
		})
	}
}
