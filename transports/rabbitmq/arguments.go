package rabbitmq

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Queue arguments, as the broker names them.
const (
	argAutoDelete         = "auto_delete"
	argDurable            = "durable"
	argDeadLetterExchange = "x-dead-letter-exchange"
	argDeliveryLimit      = "x-delivery-limit"
	argExpires            = "x-expires"
	argMaxLength          = "x-max-length"
	argMaxLengthBytes     = "x-max-length-bytes"
	argMaxPriority        = "x-max-priority"
	argMessageTTL         = "x-message-ttl"
	argOverflow           = "x-overflow"
	argQueueType          = "x-queue-type"
	argSingleActive       = "x-single-active-consumer"
)

// maxDeclares bounds the declarations of one [inspection.discover]. Each reveals one argument, and RabbitMQ
// knows about twenty.
const maxDeclares = 30

var (
	errUnreadable = errors.New("the broker does not report the queue's arguments")
	errNoQueue    = errors.New("the queue does not exist")
)

// inspection reads the arguments of a queue, for which AMQP 0.9.1 has no
// request. If a declaration differs from an existing queue, RabbitMQ's error
// names the first differing argument and its current value. The inspection
// declares the queue with invalid values and learns one argument from each
// error.
//
// Every declaration has an invalid value, so it cannot recreate a queue that
// was just deleted. Each error closes a temporary channel and adds a line to
// the broker's log.
type inspection struct {
	conn  *connection
	queue string

	// durable and autoDelete are the flags of the next declaration. They begin as a guess, and the broker's
	// errors correct them.
	durable    bool
	autoDelete bool

	// found holds the value of each argument read so far. Nil means that the queue
	// does not set it.
	found map[string]any
}

func newInspection(conn *connection, queue string) *inspection {
	return &inspection{conn: conn, queue: queue, durable: true, found: map[string]any{}}
}

// invalidValue returns a value that is invalid for argument. The text appears in the broker's log, where it
// tells an operator the origin of the error.
func invalidValue(argument string) any {
	if argument == argDeadLetterExchange { // a text would be valid here, as the name of an exchange
		return int32(1)
	}
	return "semel asks"
}

// has reports whether the queue was declared with an argument.
func (i *inspection) has(argument string) bool { return i.found[argument] != nil }

// discover reads the given arguments and any that the broker compares before
// them. Arguments that the queue's type does not support stay absent from
// i.found.
func (i *inspection) discover(arguments ...string) error {
	if product := i.conn.amqp.Properties["product"]; product != "RabbitMQ" {
		return fmt.Errorf("%w: it is not RabbitMQ", errUnreadable) // another broker might create the queue
	}
	open := slices.DeleteFunc(arguments, func(a string) bool { _, known := i.found[a]; return known })
	for range maxDeclares {
		if !slices.ContainsFunc(open, func(a string) bool { return a != argDeliveryLimit }) {
			// Nothing is left to read, or only the delivery limit. That limit must never be the only invalid
			// value, because some versions do not check its type and would recreate a deleted queue.
			return nil
		}

		// The known arguments get their true values, so that the broker's comparison passes them. Those that
		// are still open get invalid values.
		args := amqp.Table(maps.Clone(i.found))
		maps.DeleteFunc(args, func(_ string, value any) bool { return value == nil })
		for _, argument := range open {
			args[argument] = invalidValue(argument)
		}
		argument, value, err := i.declare(args)
		switch {
		case err != nil:
			return err
		case argument == "": // none of them is compared for this type of queue
			return nil
		case argument == argDurable:
			i.durable = value == "true"
		case argument == argAutoDelete:
			i.autoDelete = value == "true"
		default:
			i.found[argument] = value
			open = slices.DeleteFunc(open, func(a string) bool { return a == argument })
		}
	}
	return errUnreadable
}

// declare declares the queue with args on a temporary channel. It returns the first argument in which the
// queue differs, and the queue's value of it. The argument is "" if the broker has accepted the declaration.
func (i *inspection) declare(args amqp.Table) (argument string, value any, err error) {
	ch, err := i.conn.channel()
	if err != nil {
		return "", nil, err
	}
	err = ch.do("read the queue's arguments", func() error {
		_, err := ch.QueueDeclare(i.queue, i.durable, i.autoDelete, false, false, args)
		return err
	})
	// The broker closes the channel when it refuses a declaration. Otherwise there is no refusal to read, and
	// the temporary channel must be closed here.
	if err == nil || !ch.IsClosed() {
		return "", nil, errors.Join(err, ch.do("close the channel", ch.Close))
	}
	if !hasCode(err, amqp.PreconditionFailed) {
		return "", nil, err
	}
	var refusal *amqp.Error
	errors.As(err, &refusal)
	return i.read(refusal.Reason)
}

// read parses the broker's error text:
//
//	inequivalent arg 'x' for queue 'q' in vhost 'v': received none but current is none
//
// The current value may also be "'true'" or "the value '5' of type 'long'". The
// broker truncates the text to 255 bytes, so a long queue name can cut off the
// value.
func (i *inspection) read(reason string) (argument string, value any, err error) {
	head, tail, ok := strings.Cut(reason, "' for queue '"+i.queue+"' in vhost '")
	_, invalid, _ := strings.Cut(head, " invalid arg '")
	_, argument, known := strings.Cut(head, " inequivalent arg '")
	switch {
	case invalid != "" || strings.Contains(reason, " invalid type '"): // the broker tried to create the queue
		return "", nil, errNoQueue
	case !ok || !known:
		return "", nil, errUnreadable
	}
	_, current, ok := strings.Cut(tail, " but current is ")
	if !ok {
		return "", nil, errUnreadable
	}
	if current == "none" {
		return argument, nil, nil
	}
	kind := ""
	if typed, ok := strings.CutPrefix(current, "the value "); ok {
		at := strings.LastIndex(typed, " of type '")
		if at < 0 {
			return "", nil, errUnreadable
		}
		current, kind = typed[:at], strings.TrimSuffix(typed[at+len(" of type '"):], "'")
	}
	if argument == argSingleActive { // the only boolean argument that is inspected
		kind = "bool"
	}
	if len(current) < 2 || current[0] != '\'' || current[len(current)-1] != '\'' {
		return "", nil, errUnreadable
	}
	value, err = argumentValue(current[1:len(current)-1], kind)
	return argument, value, err
}

// argumentValue converts a reported value to one that the broker considers
// equal. The broker treats all integer types alike.
func argumentValue(text, kind string) (any, error) {
	switch kind {
	case "longstr":
		return text, nil
	case "bool":
		return text == "true", nil
	default: // an integer type, or no type reported
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case err == nil:
			return n, nil
		case kind == "":
			return text, nil
		default:
			return nil, fmt.Errorf("%w: a value of type %q", errUnreadable, kind)
		}
	}
}
