package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"

	"github.com/semel-go/semel/internal/testkit/services"
)

// startServers starts PostgreSQL and Kafka for all packages, and sets their variables. If the
// environment names a server, it checks that one instead. RabbitMQ has no version in Go.
func startServers(ctx context.Context, progress io.Writer) error {
	if err := pingGiven(ctx, progress); err != nil {
		return err
	}
	if !services.IsGiven(services.PostgresVariable) {
		if _, err := services.StartPostgres(progress); err != nil {
			return err
		}
	}
	if services.IsGiven(services.KafkaVariable) {
		return nil
	}
	_, err := services.StartKafka(progress)
	return err
}

func pingGiven(ctx context.Context, progress io.Writer) error {
	var given []string
	for _, variable := range []string{services.PostgresVariable, services.KafkaVariable, services.RabbitMQVariable} {
		if services.IsGiven(variable) {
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
