package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/semel-go/semel/internal/operator/login"
)

const passwdNote = `In a terminal, the command asks twice for the password. Otherwise it reads the first
line of standard input. Add the printed line to the file of "semel console -users":

  semel passwd ann -role act >> users`

// maxPasswordLine bounds the input. It is far above the longest valid password.
const maxPasswordLine = 4096

// passwd prints a line for the console's file of users.
func passwd(ctx context.Context, c *invocation) error {
	role := c.flags.String("role", login.View, "the user's `role`: view, or act to also decide and see payloads")
	arguments, err := c.parse()
	if err != nil {
		return err
	}
	if len(arguments) != 1 {
		return c.usage("%s takes one argument, the user's name; it reads the password from the terminal or standard input", c.path)
	}
	if err := login.CheckUser(arguments[0], *role); err != nil {
		return c.usage("%s", err)
	}
	password, err := readPassword(ctx, c.stderr)
	if err != nil {
		return err
	}
	line, err := login.Line(arguments[0], *role, password)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(c.stdout, line)
	return err
}

func readPassword(ctx context.Context, prompts io.Writer) (string, error) {
	input := bufio.NewReader(io.LimitReader(os.Stdin, maxPasswordLine))
	info, err := os.Stdin.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return readPasswordLine(ctx, input)
	}
	if err := stty(ctx, "-echo"); err != nil {
		return "", fmt.Errorf("hide the password with stty: %w: pipe the password to standard input", err)
	}
	defer func() { _ = stty(context.WithoutCancel(ctx), "echo") }() // it fails only if the terminal is gone

	var answers [2]string
	for i, prompt := range [...]string{"Password: ", "Again: "} {
		fmt.Fprint(prompts, prompt)
		answers[i], err = readPasswordLine(ctx, input)
		fmt.Fprintln(prompts)
		if err != nil {
			return "", err
		}
	}
	if answers[0] != answers[1] {
		return "", errors.New("the two passwords differ")
	}
	return answers[0], nil
}

// readPasswordLine also returns when ctx ends, so that Ctrl-C restores the terminal.
func readPasswordLine(ctx context.Context, input *bufio.Reader) (string, error) {
	var line string
	read := make(chan error, 1) // the goroutine must end without a receiver
	go func() {
		var err error
		line, err = input.ReadString('\n')
		read <- err
	}()
	select {
	case <-ctx.Done():
		return "", fmt.Errorf("read the password: %w", context.Cause(ctx))
	case err := <-read:
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read the password: %w", err)
		}
		return strings.TrimPrefix(strings.TrimRight(line, "\r\n"), "\ufeff"), nil
	}
}

// stty changes a mode of the terminal. The standard library has no portable way.
func stty(ctx context.Context, mode string) error {
	cmd := exec.CommandContext(ctx, "stty", mode)
	cmd.Stdin = os.Stdin
	return cmd.Run()
}
