package rabbitmq

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// This file keeps the publisher from sending to an exchange that the broker refuses. Such a message would
// close the channel that other messages share. The methods belong to [window], the publisher's state of one
// channel.

// refusedFor is how long the messages to a refused exchange fail without a request to the broker.
const refusedFor = time.Second

// refusal is the cached error of a refused exchange.
type refusal struct {
	err   error
	until time.Time
}

// checkExchange verifies that an exchange exists before its first use on a
// channel. Publishing to a missing exchange closes the channel, which leaves
// other messages with unknown outcomes. The check needs no permissions. It
// returns a wrapped [ErrExchangeRefused] or a connection error.
func (w *window) checkExchange(exchange string) error {
	if r, ok := w.refusals[exchange]; ok && time.Now().Before(r.until) {
		return r.err
	}
	if exchange == "" || w.checked[exchange] { // the default exchange always exists
		return nil
	}

	// The check has a channel of its own, because the broker closes that channel if the exchange is missing.
	ch, err := w.ch.conn.channel()
	if err != nil {
		return err
	}
	err = ch.do("check the exchange", func() error { return ch.ExchangeDeclarePassive(exchange, "", false, false, false, false, nil) })
	switch {
	case hasCode(err, amqp.NotFound):
		return w.refuse(exchange, err)
	case err != nil && w.ch.conn.amqp.IsClosed():
		return err
	case err == nil:
		_ = ch.do("close the channel", ch.Close)
	}
	w.checked[exchange] = true // if the check was inconclusive, the publish reports the error
	return nil
}

// refuse caches the refusal of an exchange and returns the error for its
// messages.
func (w *window) refuse(exchange string, err error) error {
	now := time.Now()
	maps.DeleteFunc(w.refusals, func(_ string, r refusal) bool { return !now.Before(r.until) })
	err = fmt.Errorf("%w (%w): declare it, or grant the user write permission", ErrExchangeRefused, err)
	w.refusals[exchange] = refusal{err: err, until: now.Add(refusedFor)}
	return err
}

// refuses reports whether the channel error err means that exchange is deleted,
// internal, or not writable for the user. Only the error text identifies the
// exchange. A forbidden routing key ("access to topic") does not count, because the exchange may
// still accept other keys.
func refuses(err error, exchange string) bool {
	if exchange == "" {
		exchange = "amq.default" // as the broker calls it
	}
	// [refused] is the more general test: it holds for any error by which the broker rejects the configuration.
	var e *amqp.Error
	return refused(err) && errors.As(err, &e) &&
		strings.Contains(e.Reason, "exchange '"+exchange+"' in vhost '") && !strings.Contains(e.Reason, "access to topic '")
}
