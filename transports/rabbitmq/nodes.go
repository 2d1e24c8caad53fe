package rabbitmq

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/internal/brokers/amqpnodes"
	"github.com/semel-go/semel/internal/misread"
)

// node is one address of the broker.
type node struct {
	url string

	// name has the host and virtual host for logs and errors, without credentials.
	// Relays also record it as their destination, so its form must not change.
	name string
}

// brokers returns the names of the source's nodes, and none if Dial may lead anywhere.
func (c SourceConfig) brokers() (names []string) {
	if c.Dial != nil {
		return nil
	}
	for _, n := range c.link().nodes {
		names = append(names, n.name)
	}
	return names
}

// parseNodes returns the nodes in a configured URL. A vhost that is not empty replaces
// theirs. The error omits the URL parser's error, which could contain the password.
func parseNodes(list, vhost string) ([]node, error) {
	if list == "" {
		return nil, required("URL", list)
	}
	urls, err := amqpnodes.Split(list)
	if err != nil {
		return nil, fmt.Errorf("URL is not an AMQP URL or a list of nodes: %w", err)
	}
	nodes := make([]node, len(urls))
	for i, url := range urls {
		uri, err := amqp.ParseURI(url)
		if err != nil || misread.BrokerURL(url) {
			return nil, errors.New("URL is not an AMQP URL: want amqp://user:password@host:port/vhost" + misread.Advice + " or a virtual host")
		}
		address := net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port))
		nodes[i] = node{url: url, name: fmt.Sprintf("%s vhost %q", address, cmp.Or(vhost, uri.Vhost))}
	}
	return nodes, nil
}
