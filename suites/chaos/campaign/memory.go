package campaign

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/suites/chaos/wire"
	"github.com/semel-go/semel/transports/memory"
)

// memoryBroker is a queue in this process. Each child consumes through a pipe.
// When a child dies, its source is aborted and its unanswered messages are
// requeued.
type memoryBroker struct{ *memory.Queue }

func openMemory(topic string) broker { return memoryBroker{memory.NewQueue(topic)} }

func (b memoryBroker) close(context.Context) error { return nil }

func (b memoryBroker) attach(cmd *exec.Cmd) (detach func(), err error) {
	childMessages, messages, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	answers, childAnswers, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, childMessages.Close(), messages.Close())
	}
	cmd.ExtraFiles = []*os.File{childMessages, childAnswers} // the child sees them as wire.MessagesFD and wire.AnswersFD

	source := memory.NewSource(b.Queue)
	remote := &remoteSink{frames: json.NewEncoder(messages), out: map[int]*handler.Delivery{}, listened: make(chan struct{})}
	ctx, stop := context.WithCancel(context.Background())
	var pumps sync.WaitGroup
	pumps.Go(func() { _ = source.Run(ctx, remote) }) // Abort ends the source, or stop if it is idle
	pumps.Go(func() { remote.listen(answers) })
	return func() {
		_ = messages.Close()
		// Drain the pipe first, so that no answer of the child is lost.
		<-remote.listened
		source.Abort()
		stop()
		pumps.Wait()
		_ = answers.Close()
	}, nil
}

// remoteSink forwards deliveries to a child, without backpressure.
type remoteSink struct {
	frames   *json.Encoder
	listened chan struct{} // closed when the child has answered for the last time

	mu     sync.Mutex // guards the fields below
	number int
	out    map[int]*handler.Delivery
}

// Deliver implements [handler.Sink]. Source.Run calls it from one goroutine.
func (s *remoteSink) Deliver(_ context.Context, d *handler.Delivery) error {
	s.mu.Lock()
	s.number++
	f := wire.Frame{Number: s.number, Message: d.Message}
	s.out[f.Number] = d
	s.mu.Unlock()
	_ = s.frames.Encode(f) // if the pipe is broken, Abort requeues the message
	return nil
}

// listen applies the child's answers until it exits.
func (s *remoteSink) listen(answers io.Reader) {
	defer close(s.listened)
	decoder := json.NewDecoder(answers)
	for {
		var a wire.Answer
		if decoder.Decode(&a) != nil {
			return
		}
		s.mu.Lock()
		d := s.out[a.Number]
		delete(s.out, a.Number)
		s.mu.Unlock()
		switch {
		case d == nil: // answered twice: an engine bug, left to the final count
		case a.Settled:
			d.Settled()
		default:
			d.Returned(errReturned)
		}
	}
}

// errReturned replaces the child's reason, which is not transmitted.
var errReturned = errors.New("returned by the child")
