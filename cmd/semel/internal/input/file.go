package input

import (
	"context"
	"fmt"
	"io"
	"os"
)

// standardInput is the file name that stands for standard input.
const standardInput = "-"

// Read is like [ReadFile], but for the path "-" it reads standard input, until that input or ctx ends.
func Read(ctx context.Context, noun, path string, limit int) ([]byte, error) {
	if path != standardInput {
		return ReadFile(noun, path, limit)
	}
	return interruptible(ctx, noun, func() ([]byte, error) { return readLimited(noun, "standard input", os.Stdin, limit) })
}

// interruptible returns the result of read, or an error as soon as ctx ends. A read cannot be cancelled, so
// its goroutine may then run until the program exits.
func interruptible(ctx context.Context, noun string, read func() ([]byte, error)) ([]byte, error) {
	var content []byte
	done := make(chan error, 1) // buffered, so that the goroutine can end without a receiver
	go func() {
		var err error
		content, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return content, err
	case <-ctx.Done():
		return nil, fmt.Errorf("read the %s: %w", noun, context.Cause(ctx))
	}
}

// ReadFile reads a file of at most limit bytes. The noun names its content in errors.
func ReadFile(noun, path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the %s: %w", noun, err)
	}
	defer func() { _ = f.Close() }() // it was only read
	return readLimited(noun, path, f, limit)
}

func readLimited(noun, source string, r io.Reader, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the %s: %w", noun, err)
	case len(content) > limit:
		return nil, fmt.Errorf("the %s in %s is larger than %d bytes", noun, source, limit)
	}
	return content, nil
}
