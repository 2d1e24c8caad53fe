package services

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// The servers of this process. All its tests share them.
var (
	ownPostgres = server{variable: PostgresVariable, command: "inbox/inboxtest/embedded/internal/serve"}
	ownKafka    = server{variable: KafkaVariable, command: "internal/testkit/services/fakekafka"}
)

// StartPostgres returns the connection string of this process's PostgreSQL, and starts that
// server on the first call. It also passes that server to [UsePostgres].
func StartPostgres(progress io.Writer) (string, error) {
	url, err := ownPostgres.start(progress)
	if err != nil {
		return "", err
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "PG") { // PGOPTIONS or PGSERVICE is meant for another server
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	if _, chosen := os.LookupEnv(ShelfVariable); !chosen {
		err = errors.Join(err, os.Setenv(ShelfVariable, "1"))
	}
	return url, errors.Join(err, UsePostgres(url))
}

// StartKafka returns the address of this process's Kafka in memory, and starts it on the first
// call. It also sets [KafkaVariable], which child processes inherit.
func StartKafka(progress io.Writer) (string, error) {
	address, err := ownKafka.start(progress)
	if err != nil {
		return "", err
	}
	return address, errors.Join(os.Setenv(fakeKafkaVariable, "1"), os.Setenv(KafkaVariable, address))
}

// StopServers stops the servers of this process, and waits until their data is deleted.
// Without this call, they stop just after the process.
func StopServers() {
	ownKafka.stop()
	ownPostgres.stop()
}

// server is a command that prints a line VARIABLE=address, and serves until its input ends.
// The kernel closes that pipe however this process ends, also after SIGKILL.
//
// A command adds no dependency to the library's module, and no goroutine to the tests.
type server struct {
	variable string
	command  string // its folder in the repository

	once    sync.Once // sets the fields below
	cmd     *exec.Cmd
	input   io.Closer
	address string
	err     error
}

func (s *server) start(progress io.Writer) (string, error) {
	s.once.Do(func() { s.address, s.err = s.launch(progress) })
	if s.err != nil {
		return "", fmt.Errorf("start a server for the tests (to use your own, set %s): %w", s.variable, s.err)
	}
	return s.address, nil
}

func (s *server) launch(progress io.Writer) (address string, err error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	cmd := exec.Command("go", "-C", filepath.Join(root, s.command), "run", ".")
	input, inErr := cmd.StdinPipe()
	output, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return "", err
	}
	cmd.Stderr = cmd.Stdout // "go test" would wait for a command that shares the output of the tests
	if err := cmd.Start(); err != nil {
		return "", err
	}
	var log strings.Builder
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if address, ok := strings.CutPrefix(lines.Text(), s.variable+"="); ok {
			s.cmd, s.input = cmd, input
			return address, nil
		}
		fmt.Fprintln(io.MultiWriter(&log, progress), lines.Text())
	}
	_ = input.Close()
	_ = cmd.Wait() // the log has the reason
	return "", fmt.Errorf("%s exited:\n%s", s.command, &log)
}

func (s *server) stop() {
	s.once.Do(func() { s.err = errors.New("the tests have ended") })
	if s.cmd != nil {
		_ = s.input.Close()
		_ = s.cmd.Wait() // Ctrl-C may have ended it already
	}
}

// Root returns the top folder of the repository, which must contain the working directory.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "internal/testkit/services")); err == nil {
			return root, nil
		}
	}
	return "", fmt.Errorf("%s is outside Semel's repository: run the tests in their package's folder", dir)
}
