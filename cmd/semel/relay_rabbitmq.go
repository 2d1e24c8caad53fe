package main

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/amqpnodes"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// amqpVariable is the alternative to -amqp for a URL with a password. Other users of the machine can read
// a command line.
const amqpVariable = "AMQP_URL"

// rabbitMQFlags configure publishing to RabbitMQ.
type rabbitMQFlags struct {
	url, exchange, prefix, key string
	byType                     bool
}

// routingKeys holds the values of -routing-key.
var routingKeys = map[string]func(*handler.Message) string{
	"type":           func(msg *handler.Message) string { return msg.Type },
	"aggregate-type": outbox.AggregateType,
	"aggregate-id":   func(msg *handler.Message) string { return string(msg.Key) },
}

func declareRabbitMQ(c *invocation) *rabbitMQFlags {
	f := &rabbitMQFlags{}
	c.flags.StringVar(&f.url, "amqp", "", "publish to RabbitMQ at this `URL`, which can list several nodes; if the URL contains a password, set $"+amqpVariable+" instead")
	c.flags.StringVar(&f.exchange, "exchange", "", "RabbitMQ: publish all events to this `exchange` (default: RabbitMQ's default exchange)")
	c.flags.BoolVar(&f.byType, "exchange-by-type", false, "RabbitMQ: publish each event to the exchange named after its aggregate type")
	c.flags.StringVar(&f.prefix, "exchange-prefix", "", "RabbitMQ: like -exchange-by-type, but prepend this `text` to the aggregate type")
	c.flags.StringVar(&f.key, "routing-key", "", "RabbitMQ: event field to use as the routing `key`: type, aggregate-type or aggregate-id (default type)")
	c.offer("routing-key", slices.Sorted(maps.Keys(routingKeys))...)
	return f
}

func (f *rabbitMQFlags) given() bool { return *f != rabbitMQFlags{} }

func rabbitMQTarget(c *invocation, f *rabbitMQFlags, cfg outbox.RelayConfig) (*target, error) {
	url, from := input.Address("amqp", f.url, amqpVariable)
	if url == "" {
		return nil, c.usage("no RabbitMQ: give -amqp or set $%s, for example amqp://user@localhost:5672/", amqpVariable)
	}
	byType := f.byType || f.prefix != ""
	key, known := routingKeys[cmp.Or(f.key, "type")]
	switch {
	case len(f.exchange) > 255:
		return nil, c.usage("-exchange has %d bytes, AMQP allows 255", len(f.exchange))
	case f.exchange != "" && byType:
		return nil, c.usage("-exchange and -exchange-by-type (or -exchange-prefix) are mutually exclusive")
	case !known:
		return nil, c.usage("-routing-key %q: must be type, aggregate-type or aggregate-id", f.key)
	}
	hosts, err := amqpHosts(url)
	if err != nil {
		return nil, c.usage("read the URL in %s: %s", from, err)
	}
	config := rabbitmq.PublisherConfig{
		URL: url, Exchange: f.exchange, RoutingKey: key, Window: 1000, RequestTimeout: brokerTimeout(cfg), Logger: cfg.Logger,
	}
	if byType {
		config.ExchangeOf = func(msg *handler.Message) string { return f.prefix + outbox.AggregateType(msg) }
	}
	publisher := rabbitmq.NewPublisher(config)
	if byType { // The exchange differs by event, so the outbox remembers a pattern as its destination.
		relayhint.DestinationOf(publisher).Name.Target = f.prefix + relayhint.ByAggregateType
	}
	return &target{name: "rabbitmq " + strings.Join(hosts, ","), publisher: publisher, close: publisher.Close}, nil
}

// amqpHosts checks a URL and returns the host of each of its nodes.
func amqpHosts(url string) (hosts []string, err error) {
	nodes, err := amqpnodes.Split(url)
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		uri, err := amqp.ParseURI(node)
		if err != nil || misread.BrokerURL(node) { // the error holds the URL, and with it the password
			return nil, errors.New("expected the form amqp://user:password@host:5672/vhost" + misread.Advice)
		}
		hosts = append(hosts, uri.Host)
	}
	return hosts, nil
}
