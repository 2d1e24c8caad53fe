package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/operator/login"
)

const passwdNote = `In a terminal, the command asks twice for the password. Otherwise it reads the first
line of standard input. Add the printed line to the file of "semel console -users":

  semel passwd ann -role act >> users

The last line of a name counts, so the same command changes a password or a role.
To remove a user, delete every line of that name.`

// passwd prints a line for the console's file of users.
func passwd(c *invocation) runFunc {
	c.takesArguments()
	role := c.flags.String("role", login.View, "the user's `role`: view, or act to also perform actions and view payloads")
	c.offer("role", login.View, login.Act)
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s takes one argument, the user's name; it reads the password from the terminal or standard input", c.path)
		}
		if err := login.CheckUser(c.args[0], *role); err != nil {
			return c.usage("%s", err)
		}
		password, err := input.Password(ctx, c.stderr)
		if err != nil {
			return err
		}
		line, err := login.Line(c.args[0], *role, password)
		if err != nil {
			return err
		}
		if mayEndMidLine(c.stdout) {
			line = "\n" + line
		}
		_, err = fmt.Fprintln(c.stdout, line)
		return err
	}
}

// mayEndMidLine reports whether w is a file that may lack its final line break. The new user would then join
// the last line, and the console would refuse the whole file. If the file cannot be read, mayEndMidLine
// reports true, because an empty line is harmless.
func mayEndMidLine(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	readable, err := os.Open(file.Name()) // the shell has opened the file only for writing
	if err != nil {
		return true
	}
	defer func() { _ = readable.Close() }()
	last := make([]byte, 1)
	_, err = readable.ReadAt(last, info.Size()-1)
	return err != nil || last[0] != '\n'
}
