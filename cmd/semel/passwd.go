package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/operator/login"
)

const passwdNote = `In a terminal, the command prompts for the password twice. Otherwise, it reads the password from
the first line of standard input. Append the output to the file that you pass to
"semel console -users":

  semel passwd ann -role act >> users

If the file contains several lines for the same user, the console uses the last one. This means
that you can use the same command to change a password or a role. To remove a user, delete all of
that user's lines.

If you omit -role, the command looks up the user's current role in the file that you are appending
to. If it cannot read that file, for example because the output is piped, it assigns the view role
and prints a notice.`

// passwd prints a line for the console's file of users.
func passwd(c *invocation) runFunc {
	c.takesArguments()
	given := c.flags.String("role", "", "the user's `role`: view or act; users with the act role can also perform actions and view payloads (default: the user's current role in the file, otherwise view)")
	c.offer("role", login.View, login.Act)
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s takes one argument, the user's name; it reads the password from the terminal or standard input", c.path)
		}
		name := c.args[0]
		users, isKnown := appendedTo(c.stdout)
		role := cmp.Or(*given, login.RoleOf(users, name))
		if err := login.CheckUser(name, role); err != nil {
			return c.usage("%s", err)
		}
		password, err := input.Password(ctx, c.stderr)
		if err != nil {
			return err
		}
		line, err := login.Line(name, role, password)
		if err != nil {
			return err
		}
		if *given == "" && !isKnown {
			fmt.Fprintln(c.stderr, "this line has the role view: if the user must be able to act, repeat the command with -role act")
		}
		if mayEndMidLine(c.stdout, users) {
			line = "\n" + line
		}
		_, err = fmt.Fprintln(c.stdout, line)
		return err
	}
}

// appendedTo returns the content of the file that w writes to. It reports false if w is a terminal or a pipe,
// or if the file cannot be read.
func appendedTo(w io.Writer) (content string, ok bool) {
	file, _, ok := regularFile(w)
	if !ok {
		return "", false
	}
	readable, err := os.Open(file.Name()) // the shell has opened the file only for writing
	if err != nil {
		return "", false
	}
	defer func() { _ = readable.Close() }()
	text, err := io.ReadAll(readable)
	return string(text), err == nil
}

// mayEndMidLine reports whether w is a file that may lack its final line break. The new user would then join
// the last line, and the console would refuse the whole file. If the file's content could not be read,
// mayEndMidLine reports true, because an empty line is harmless.
func mayEndMidLine(w io.Writer, content string) bool {
	_, size, ok := regularFile(w)
	return ok && size > 0 && !strings.HasSuffix(content, "\n")
}

// regularFile returns w with its size, if it is a regular file.
func regularFile(w io.Writer) (_ *os.File, size int64, ok bool) {
	file, ok := w.(*os.File)
	if !ok {
		return nil, 0, false
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, 0, false
	}
	return file, info.Size(), true
}
