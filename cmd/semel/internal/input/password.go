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

// Password asks twice on a terminal, without an echo. Otherwise it returns the first line of standard input.
func Password(ctx context.Context, prompts io.Writer) (string, error) {
	fd := int(os.Stdin.Fd())
	state, err := term.GetState(fd)
	if err != nil { // not a terminal
		lines := bufio.NewReader(io.LimitReader(os.Stdin, maxPasswordLine))
		return passwordLine(ctx, func() ([]byte, error) { return lines.ReadBytes('\n') })
	}
	// After Ctrl-C, ReadPassword still waits with the echo off.
	defer func() { _ = term.Restore(fd, state) }() // it fails only if the terminal is gone

	var answers [2]string
	for i, prompt := range [...]string{"Password: ", "Again: "} {
		fmt.Fprint(prompts, prompt)
		answers[i], err = passwordLine(ctx, func() ([]byte, error) { return term.ReadPassword(fd) })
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

// passwordLine returns the line from read, without its end and without a byte order mark.
func passwordLine(ctx context.Context, read func() ([]byte, error)) (string, error) {
	line, err := interruptible(ctx, "password", func() ([]byte, error) {
		line, err := read()
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("read the password: %w", err)
		}
		return line, nil
	})
	return strings.TrimPrefix(strings.TrimRight(string(line), "\r\n"), "\ufeff"), err
}
