package input

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// maxPasswordLine bounds the input. It is far above the longest valid password.
const maxPasswordLine = 4096

// Password reads a password. If standard input is a terminal, it asks twice, without an echo. Otherwise it
// returns the first line of standard input.
func Password(ctx context.Context, prompts io.Writer) (string, error) {
	fd := int(os.Stdin.Fd())
	if !term.IsTerminal(fd) {
		return passwordLine(ctx, readFirstLine)
	}
	// The simpler term.ReadPassword would ignore Ctrl-D, and hide the input only after the prompt has appeared.
	// So this function puts the terminal into raw mode itself.
	state, err := term.MakeRaw(fd)
	if err != nil {
		return "", fmt.Errorf("hide the password: %w: pipe the password to standard input", err)
	}
	defer func() { _ = term.Restore(fd, state) }() // it fails only if the terminal is gone

	terminal := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{os.Stdin, prompts}, "")
	var answers [2]string
	for i, prompt := range [...]string{"Password: ", "Again: "} {
		answers[i], err = passwordLine(ctx, func() (string, error) { return ask(terminal, prompt) })
		if err != nil {
			fmt.Fprint(prompts, "\r\n") // the terminal is still raw
			return "", err
		}
	}
	if answers[0] != answers[1] {
		return "", errors.New("the two passwords differ")
	}
	return answers[0], nil
}

func readFirstLine() (string, error) {
	line, err := bufio.NewReader(io.LimitReader(os.Stdin, maxPasswordLine)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		return line, nil
	}
	return line, err
}

func ask(terminal *term.Terminal, prompt string) (string, error) {
	line, err := terminal.ReadPassword(prompt)
	switch {
	case errors.Is(err, io.EOF): // Ctrl-C or Ctrl-D
		return "", errors.New("cancelled")
	case errors.Is(err, term.ErrPasteIndicator): // the line was pasted, and is valid
		return line, nil
	}
	return line, err
}

// passwordLine returns the line from read, without its end and without a byte order mark.
func passwordLine(ctx context.Context, read func() (string, error)) (string, error) {
	line, err := interruptible(ctx, "password", func() ([]byte, error) {
		line, err := read()
		if err != nil {
			return nil, fmt.Errorf("read the password: %w", err)
		}
		return []byte(line), nil
	})
	return strings.TrimPrefix(strings.TrimRight(string(line), "\r\n"), "\ufeff"), err
}
