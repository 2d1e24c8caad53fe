// Command withservers runs another command with a temporary PostgreSQL and a Kafka in memory.
// "make test" uses it so that all packages share these servers, instead of starting their own.
// A server that the environment already names is checked, and not started.
//
//	go run ./internal/testkit/services/withservers go test ./...
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/semel-go/semel/internal/testkit/services"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "withservers:", err)
		os.Exit(1)
	}
}

func run(command []string) error {
	if len(command) == 0 {
		return errors.New("name a command, such as: go test ./inbox")
	}
	if err := pingGiven(); err != nil {
		return err
	}

	defer services.StopServers() // after a signal, the servers stop by themselves
	if !services.IsGiven(services.PostgresVariable) {
		if _, err := services.StartPostgres(os.Stderr); err != nil {
			return err
		}
	}
	if !services.IsGiven(services.KafkaVariable) {
		if _, err := services.StartKafka(os.Stderr); err != nil {
			return err
		}
	}
	return execute(command[0], command[1:]...)
}

// pingGiven reports a wrong address once, before every test would fail because of it.
func pingGiven() error {
	var given []string
	for _, variable := range []string{services.PostgresVariable, services.KafkaVariable, services.RabbitMQVariable} {
		if services.IsGiven(variable) {
			given = append(given, variable)
		}
	}
	if len(given) == 0 {
		return nil
	}
	return execute("go", append([]string{"run", "github.com/semel-go/semel/internal/testkit/services/ping"}, given...)...)
}

func execute(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
