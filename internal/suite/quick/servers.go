package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// servers are those that this run has started.
type servers struct {
	// env is the environment of the tests, with the variables that name the servers.
	env   []string
	stops []func()
}

// startServers starts PostgreSQL and Kafka, unless the environment names them. It checks
// that the named servers answer. RabbitMQ has no in-process version.
func startServers(ctx context.Context, progress io.Writer) (*servers, error) {
	if err := pingGiven(ctx, progress); err != nil {
		return nil, err
	}
	s := &servers{env: os.Environ()}
	var err error
	if !isGiven(services.PostgresVariable) {
		err = s.startPostgres(ctx, progress)
	}
	if err == nil && !isGiven(services.KafkaVariable) {
		err = s.startKafka(progress)
	}
	if err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

func (s *servers) stop() {
	for _, stop := range s.stops {
		stop()
	}
}

func isGiven(variable string) bool { return strings.TrimSpace(os.Getenv(variable)) != "" }

func pingGiven(ctx context.Context, progress io.Writer) error {
	var given []string
	for _, variable := range []string{services.PostgresVariable, services.KafkaVariable, services.RabbitMQVariable} {
		if isGiven(variable) {
			given = append(given, variable)
		}
	}
	if len(given) == 0 {
		return nil
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{"run", module + "/internal/testkit/services/ping"}, given...)...)
	cmd.Stdout, cmd.Stderr = progress, os.Stderr
	if err := cmd.Run(); err != nil {
		return errors.New("a given server does not answer: correct its variable, or unset it")
	}
	return nil
}

// startPostgres runs a command of the embedded module, because the library's module must not
// depend on that one. The server stops when the command's input ends, also if this process is killed.
func (s *servers) startPostgres(ctx context.Context, progress io.Writer) error {
	cmd := exec.CommandContext(ctx, "go", "-C", "inbox/inboxtest/embedded", "run", "./internal/serve")
	cmd.Stderr = progress
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return err
	}
	cmd.Cancel = in.Close
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start PostgreSQL: %w", err)
	}
	s.stops = append(s.stops, func() {
		_ = in.Close()
		_ = cmd.Wait() // it has printed its errors
	})
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return errors.New("PostgreSQL did not start: the reason is above")
	}
	// Variables such as PGOPTIONS and PGSERVICE are meant for another server.
	s.env = slices.DeleteFunc(s.env, func(variable string) bool { return strings.HasPrefix(variable, "PG") })
	s.env = append(s.env, services.PostgresVariable+"="+strings.TrimSpace(url), pgtest.ShelfVariable+"=1")
	return nil
}

// startKafka starts a broker with the limits of scripts/services/kafka.sh.
func (s *servers) startKafka(progress io.Writer) error {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(500*time.Millisecond))
	if err != nil {
		return fmt.Errorf("start Kafka: %w", err)
	}
	s.stops = append(s.stops, cluster.Close)
	s.env = append(s.env, services.KafkaVariable+"="+strings.Join(cluster.ListenAddrs(), ","))
	fmt.Fprintln(progress, "Kafka in this process (kfake)")
	return nil
}
