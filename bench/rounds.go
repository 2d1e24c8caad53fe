package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"

	"github.com/semel-go/semel/internal/testkit/child"
)

// roundsRole is the child process that measures rounds on request. Each byte of
// input requests one round, and the child replies with a sample.
const roundsRole child.Role[roundsArgs] = "rounds"

type roundsArgs struct {
	Benchmark string
	Flags     []string // those of the parent
}

// sample is the result of one round of Semel's side.
type sample struct {
	Value  float64
	Format string
}

// roundClient is the parent's connection to one child.
type roundClient struct {
	series
	last sample

	cmd      *exec.Cmd
	requests io.WriteCloser
	replies  *json.Decoder
}

func (b *bench) startRoundClient(ctx context.Context, build build, name string) (*roundClient, error) {
	cmd := roundsRole.Command(ctx, roundsArgs{Benchmark: name, Flags: b.args})
	cmd.Path = build.program
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets the child drop its schema
	cmd.Stderr = b.stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the child process: %w", err)
	}
	return &roundClient{series: series{name: build.name}, cmd: cmd, requests: stdin, replies: json.NewDecoder(stdout)}, nil
}

func (c *roundClient) measure() error {
	if _, err := fmt.Fprintln(c.requests); err != nil {
		return fmt.Errorf("request a round: %w", err)
	}
	if err := c.replies.Decode(&c.last); err != nil {
		return fmt.Errorf("read the child's result: %w", err)
	}
	c.numbers = append(c.numbers, c.last.Value)
	return nil
}

func (c *roundClient) close() error { return errors.Join(c.requests.Close(), c.cmd.Wait()) }

// roundServer is the child's connection to its parent.
type roundServer struct {
	requests io.Reader
	replies  *json.Encoder
	done     bool // the parent has closed the input
}

func roundsAsChild(ctx context.Context, args roundsArgs, stdout, stderr io.Writer) error {
	all := benchmarks()
	i := slices.IndexFunc(all, func(m benchmark) bool { return m.name == args.Benchmark })
	if i < 0 {
		return fmt.Errorf("unknown benchmark %q", args.Benchmark)
	}
	b, err := configure(args.Flags, stdout, stderr)
	if err != nil {
		return err
	}
	return b.serveRounds(ctx, all[i], os.Stdin)
}

// serveRounds starts m at the first request. If m compares two sides, it is set
// up once and [bench.compare] serves all requests. Otherwise each request runs
// the whole benchmark.
func (b *bench) serveRounds(ctx context.Context, m benchmark, requests io.Reader) error {
	defer b.dropFixture()
	b.server = &roundServer{requests: requests, replies: json.NewEncoder(b.stdout)}
	b.server.await()
	return b.server.serve(ctx, "%.1f", func(ctx context.Context) (float64, error) {
		r, err := m.measure(b, ctx)
		return r.value, err
	})
}

// serve answers the current request and all later ones.
func (s *roundServer) serve(ctx context.Context, format string, measure func(context.Context) (float64, error)) error {
	for !s.done {
		value, err := measure(ctx)
		if err != nil || s.done { // measure may have served the requests itself
			return err
		}
		if err := s.replies.Encode(sample{Value: value, Format: format}); err != nil {
			return err
		}
		s.await()
	}
	return nil
}

// await waits for a request or the end of the input.
func (s *roundServer) await() {
	_, err := io.ReadFull(s.requests, make([]byte, 1))
	s.done = err != nil
}
