package campaign

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// process is one child. Its fields belong to the goroutine of its supervisor.
type process struct {
	*child.Process
	binary string
	stderr testkit.Log

	// armed is true once the child has confirmed the last order. Only consumers confirm.
	armed bool

	// terminated is true once the child got SIGTERM, and killPending once its SIGKILL is scheduled.
	terminated, killPending bool
}

// event is a child's report or its exit.
type event struct {
	process *process
	report  wire.Report
	ended   bool
}

// start starts a child that consumes from b. Its reports go to events, followed
// by its exit.
func start(binary string, setup wire.Setup, b broker, events chan<- event) (*process, error) {
	p := &process{binary: binary}
	cmd := exec.Command(binary)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOMAXPROCS=2"), &p.stderr
	detach, err := b.attach(cmd)
	if err != nil {
		return nil, err
	}
	p.Process, err = child.Start(cmd)
	closeExtra(cmd)
	if err != nil {
		detach()
		return nil, err
	}
	if err := p.Send(setup); err != nil {
		p.Kill() // the supervisor reports this exit as unexpected
	}
	go p.listen(events, detach)
	return p, nil
}

// closeExtra closes the parent's copies of the inherited files.
func closeExtra(cmd *exec.Cmd) {
	for _, f := range cmd.ExtraFiles {
		_ = f.Close()
	}
}

// listen forwards the child's reports until it exits.
func (p *process) listen(events chan<- event, detach func()) {
	for {
		var r wire.Report
		if p.Receive(&r) != nil {
			break
		}
		events <- event{process: p, report: r}
	}
	<-p.Exited()
	detach() // only after the exit, so that the broker misses no answer
	events <- event{process: p, ended: true}
}

// order arms the child. It has no effect if the child has exited.
func (p *process) order(o wire.Order) {
	p.armed = false
	_ = p.Send(o)
}

func (p *process) terminate() {
	p.terminated = true
	_ = p.Signal(syscall.SIGTERM)
}

// killAfter schedules the kill of a child that has reached the point.
func (p *process) killAfter(delay time.Duration) {
	p.killPending = true
	time.AfterFunc(delay, p.Kill)
}

// lastOutput returns the end of the child's log, without the expected lines about poison messages.
func (p *process) lastOutput() string {
	const maxBytes = 8 << 10
	var kept strings.Builder
	for _, line := range p.stderr.Lines() {
		if !strings.Contains(line, "message dead-lettered") && !strings.Contains(line, "attempt failed") {
			kept.WriteString(line)
		}
	}
	return strings.TrimSpace(kept.String()[max(kept.Len()-maxBytes, 0):])
}
