package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"

	"github.com/semel-go/semel/internal/testkit/child"
)

// process is the parent's handle on a consumer process. It is safe for
// concurrent use; requests are serialised.
type process struct {
	*child.Process

	// reports is closed when the child's output ends.
	reports chan report

	// mu is held from an order to its answer, so that each caller gets its own report.
	mu sync.Mutex
}

// launch starts a child and waits for its first report.
func launch(ctx context.Context, s setup, stderr io.Writer) (*process, report, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, report{}, err
	}
	cmd := exec.Command(program, childArgument)
	cmd.Stderr = stderr
	started, err := child.Start(cmd)
	if err != nil {
		return nil, report{}, err
	}
	p := &process{Process: started, reports: make(chan report)}
	go p.listen()
	first, err := p.request(ctx, s)
	if err != nil {
		p.kill()
		return nil, report{}, err
	}
	return p, first, nil
}

func (p *process) listen() {
	defer close(p.reports)
	for {
		var r report
		if p.Receive(&r) != nil {
			return
		}
		p.reports <- r
	}
}

// do sends an order and returns the child's report.
func (p *process) do(ctx context.Context, o order) (report, error) { return p.request(ctx, o) }

func (p *process) request(ctx context.Context, value any) (report, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.Send(value); err != nil {
		return report{}, errors.Join(fmt.Errorf("write to the consumer: %w", err), p.exitError())
	}
	return p.answer(ctx)
}

func (p *process) answer(ctx context.Context) (report, error) {
	select {
	case r, ok := <-p.reports:
		if !ok {
			return r, p.exitError()
		}
		return r, nil
	case <-ctx.Done():
		return report{}, context.Cause(ctx)
	}
}

// exitError waits for the unexpected exit of the child, and describes it.
func (p *process) exitError() error {
	return fmt.Errorf("the consumer exited unexpectedly: %s", p.Status())
}

// suspend stops the child until resume is called, like a paused machine.
// Requests block meanwhile.
func (p *process) suspend() (resume func(), err error) {
	p.mu.Lock()
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		p.mu.Unlock()
		return nil, fmt.Errorf("freeze the consumer: %w", err)
	}
	return func() {
		_ = p.Signal(syscall.SIGCONT)
		p.mu.Unlock()
	}, nil
}

// finish shuts down the child, and returns its last report.
func (p *process) finish(ctx context.Context) (report, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.CloseInput(); err != nil {
		return report{}, fmt.Errorf("shut down the consumer: %w", err)
	}
	last, err := p.answer(ctx)
	if err != nil {
		return last, err
	}
	select {
	case <-p.Exited():
		if err := p.Wait(); err != nil {
			return last, fmt.Errorf("the consumer exited with an error: %w", err)
		}
		return last, nil
	case <-ctx.Done():
		return last, context.Cause(ctx)
	}
}

// kill kills the child and waits for it. It is safe to call after the child has
// exited.
func (p *process) kill() {
	p.Kill()
	for range p.reports { // an unread report would block listen
	}
}
