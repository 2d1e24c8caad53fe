package services

import (
	"errors"
	"os"
	"strings"
)

// OverrideUserVariables gives DATABASE_URL, KAFKA_BROKERS and AMQP_URL the values of the tests' own
// variables, and removes each of them that has no such value.
//
// The examples, the command and package inboxtest read those three, as they do for users. In a
// contributor's shell, they may name servers that the tests must not touch. [Run] calls this function.
func OverrideUserVariables() (err error) {
	for _, own := range []string{PostgresVariable, KafkaVariable, RabbitMQVariable} {
		users := strings.TrimPrefix(own, "SEMEL_TEST_")
		if IsGiven(own) {
			err = errors.Join(err, os.Setenv(users, os.Getenv(own)))
		} else {
			err = errors.Join(err, os.Unsetenv(users))
		}
	}
	return err
}

// UsePostgres makes url the database of this process's tests, of the programs that they call, and
// of their child processes.
func UsePostgres(url string) error {
	return errors.Join(os.Setenv(PostgresVariable, url), OverrideUserVariables())
}
