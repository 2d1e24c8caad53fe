package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// memoryRounds is the lifetime, in rounds, of a process whose memory is
// measured. Its memory stops growing after the first seconds.
const memoryRounds = 6

// runAsChild does the work of a child process, if this process was started as one.
func runAsChild(ctx context.Context, stdout, stderr io.Writer) (isChild bool, err error) {
	if args, ok := consumeRole.Args(); ok {
		return true, consumeAsChild(ctx, args, stdout)
	}
	if schema, ok := workRole.Args(); ok {
		return true, workAsChild(ctx, schema, stdout)
	}
	if args, ok := replicaRole.Args(); ok {
		return true, replicaAsChild(ctx, args, stdout)
	}
	if args, ok := roundsRole.Args(); ok {
		return true, roundsAsChild(ctx, args, stdout, stderr)
	}
	if _, ok := spinRole.Args(); ok {
		return true, spinAsChild(ctx)
	}
	return false, nil
}

// watchChild runs the command of a child process, and stops it by closing
// its input. It returns the child's peak memory in MiB and the number of
// handled messages.
func (b *bench) watchChild(cmd *exec.Cmd) (peak float64, handled int, err error) {
	cmd.Stderr = b.stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return 0, 0, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return 0, 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, 0, fmt.Errorf("start the child process: %w", err)
	}
	stop := time.AfterFunc(memoryRounds*b.round, func() { _ = stdin.Close() })
	defer stop.Stop()
	var kilobytes float64
	if _, err := fmt.Fscan(bufio.NewReader(stdout), &kilobytes, &handled); err != nil {
		_ = cmd.Process.Kill() // it may have ended
		return 0, 0, errors.Join(fmt.Errorf("read the child's result: %w", err), cmd.Wait())
	}
	return kilobytes / 1024, handled, cmd.Wait()
}

// asChild runs work until standard input is closed. It then prints the peak
// memory of the process and the number of handled messages.
func asChild(ctx context.Context, stdout io.Writer, work func(context.Context) (handled int64, err error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	handled, err := work(ctx)
	if err != nil {
		return err
	}
	peak, err := peakMemory()
	if err != nil {
		return err
	}
	fmt.Fprintln(stdout, peak, handled)
	return nil
}

// peakMemory returns the peak resident memory of this process, in kilobytes.
func peakMemory() (int, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, fmt.Errorf("read the process's status (Linux only): %w", err)
	}
	for line := range strings.Lines(string(status)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "VmHWM:" {
			return strconv.Atoi(fields[1])
		}
	}
	return 0, errors.New("read the process's status: it has no VmHWM")
}
