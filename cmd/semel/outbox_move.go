package main

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/destinations"
)

const aboutMove = `Semel records the destination that an outbox publishes to, and a relay configured with a different
destination fails to start. To switch destinations, start a move with this command. During the
move, relays can start with either the old or the new destination, and each event is published to
only one of them. After you have deployed the new relays, complete the move with -finish. To
cancel a move, run the command with the old destination.

DESTINATION is one of kafka TOPIC, rabbitmq EXCHANGE, jetstream SUBJECT, sqs URL or http URL.
There are three special cases:

  - For RabbitMQ's default exchange, use amq.default as the exchange name.
  - If the relay routes events by aggregate type, use '*' as the second word. If "semel relay"
    also adds a prefix, use 'PREFIX*'.
  - If the relay uses your own routing function, specify only the first word, such as kafka.

When a relay fails to start because of its destination, it prints that destination with any
secrets removed.

The database role must have the relay privileges. See "semel migrate grants".`

func outboxMove(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	finish := c.flags.Bool("finish", false, "complete the move, after which relays configured with the old destination fail to start")
	byFlag := c.byFlag()
	confirmed := c.confirmFlags("destinations")
	return func(ctx context.Context) error {
		to, isValid := parseDestination(strings.Join(c.args, " "))
		if !isValid && (len(c.args) > 0 || !*finish) { // the message omits the argument, because a URL may have a secret
			return c.usage("name the new destination as kafka TOPIC, rabbitmq EXCHANGE, jetstream SUBJECT, sqs URL or http URL")
		}
		by, err := c.operatorName(*byFlag)
		if err != nil {
			return err
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			return moveOutbox(ctx, c, conn, actions.MoveRequest{To: to, Finish: *finish}, by, confirmed)
		})
	}
}

func moveOutbox(ctx context.Context, c *invocation, conn *pgx.Conn, req actions.MoveRequest, by string, confirmed *confirmation) (err error) {
	var move actions.Move
	store := actions.NewStore(c.schema)
	if confirmed.yes {
		move, err = store.MoveOutbox(ctx, conn, req, by)
	} else {
		move, err = store.PreviewMove(ctx, conn, req)
	}
	if err != nil {
		return err
	}

	changes := move.After != move.Before
	switch {
	case confirmed.asJSON:
		o := output.Object{"changed": changes && confirmed.yes}
		o.PutText("destination", string(move.After.Current))
		o.PutText("moving_to", string(move.After.MovingTo))
		err = output.JSON(c.stdout, o)
	case changes && !confirmed.yes:
		fmt.Fprintln(c.stdout, "would", display.Escape(move.String()))
	default:
		printDestinations(c.stdout, move.After, c.schema)
	}
	if err == nil && changes && !confirmed.yes {
		return errNotConfirmed
	}
	return err
}

func printDestinations(w io.Writer, row destinations.Row, schemaName string) {
	switch {
	case row.MovingTo != "":
		fmt.Fprintf(w, "the outbox is moving to %q: relays to the old and the new destination may start\n", row.MovingTo)
		fmt.Fprintln(w, "after the deploy, run:", destinations.NewStore(schemaName).MoveCommand("-finish"))
	case row.Current != "":
		fmt.Fprintf(w, "the outbox publishes to %q: a relay to another destination does not start\n", row.Current)
	default:
		fmt.Fprintln(w, "the outbox has no recorded destination, and no move is in progress")
	}
}

// printedEndpoint matches the target of an HTTP endpoint as a relay prints it.
var printedEndpoint = regexp.MustCompile(`^[^ /@]+ path#[0-9a-f]{8}$`)

// parseDestination reads a system and its target. It reduces a URL to the form that relays record, which has
// no secret.
func parseDestination(text string) (_ relayhint.Identity, isValid bool) {
	system, target, _ := strings.Cut(text, " ")
	to := relayhint.Destination{System: system, Target: target}
	u, err := url.Parse(target)
	isURL := err == nil && u.Host != "" && !misread.URL(target)
	switch {
	case system == relayhint.HTTP && isURL:
		to = relayhint.Endpoint(u)
	case system == relayhint.SQS && isURL:
		to = relayhint.Queue(target)
	case strings.Contains(target, "://"): // the address of a broker is not a part of its destination
		return "", false
	}
	switch system {
	case relayhint.HTTP:
		isValid = isURL || printedEndpoint.MatchString(target)
	case relayhint.RabbitMQ: // the name of an exchange may have spaces
		isValid = true
	case relayhint.Kafka, relayhint.JetStream, relayhint.SQS:
		isValid = !strings.Contains(target, " ")
	}
	if !isValid {
		return "", false
	}
	return to.Identity(), true
}
