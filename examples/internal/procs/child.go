package procs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"
)

// drainTimeout is more than any process needs to finish.
const drainTimeout = 15 * time.Second

// RunChild is the entry point of a child process. It decodes config from stdin
// and calls work. The context ends when the parent closes stdin or dies.
func RunChild(stdin io.Reader, config any, work func(context.Context) error) error {
	signal.Ignore(os.Interrupt) // Ctrl-C is for the parent
	if err := json.NewDecoder(stdin).Decode(config); err != nil {
		return fmt.Errorf("read process config: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, stdin)
		stop()
		time.Sleep(drainTimeout)
		os.Exit(1)
	}()
	err := work(ctx)
	if errors.Is(err, context.Canceled) { // stopped during startup
		return nil
	}
	return err
}
