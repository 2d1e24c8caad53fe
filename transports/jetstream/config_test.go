package jetstream_test

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/jetstream"
)

// The tests that need a server are in suites/jetstream.

const url = "nats://nats.invalid"

// noDial fails its test at any connection.
type noDial struct{ t *testing.T }

func (d noDial) Dial(string, string) (net.Conn, error) {
	d.t.Error("an invalid config has caused a connection")
	return nil, errors.ErrUnsupported
}

func offline(t *testing.T) []nats.Option {
	return []nats.Option{nats.SetCustomDialer(noDial{t}), nats.SkipHostLookup()}
}

func TestSourceConfig_Invalid(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, want string
		change     func(*jetstream.SourceConfig)
	}{
		{name: "NoURL", want: "URL must", change: func(c *jetstream.SourceConfig) { c.URL = "" }},
		{name: "BrokenURL", want: "URL must", change: func(c *jetstream.SourceConfig) { c.URL += ",nats://user:secret%zz@nats.invalid" }},
		{name: "SlashInPassword", want: "percent-encode", change: func(c *jetstream.SourceConfig) { c.URL = "nats://user:/secret@127.0.0.1:4222" }},
		{name: "SlashInToken", want: "percent-encode", change: func(c *jetstream.SourceConfig) { c.URL = "secret/x@127.0.0.1" }},
		{name: "NoStream", want: "SourceConfig.Stream", change: func(c *jetstream.SourceConfig) { c.Stream = "" }},
		{name: "SubjectAsStream", want: "SourceConfig.Stream", change: func(c *jetstream.SourceConfig) { c.Stream = "orders.>" }},
		{name: "LongConsumer", want: "SourceConfig.Consumer", change: func(c *jetstream.SourceConfig) { c.Consumer = strings.Repeat("c", 256) }},
		{name: "NegativePrefetch", want: "Prefetch is -1", change: func(c *jetstream.SourceConfig) { c.Prefetch = -1 }},
		{name: "LargePrefetch", want: "Prefetch is 10001", change: func(c *jetstream.SourceConfig) { c.Prefetch = 10_001 }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			config := jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: "shipping"}
			tt.change(&config)

			err := jetstream.NewSource(config, offline(t)...).Run(t.Context(), nil)

			require.ErrorContains(t, err, tt.want)
			require.NotContains(t, err.Error(), "secret")
		})
	}
}

func TestPublisherConfig_Invalid(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, want string
		config     jetstream.PublisherConfig
	}{
		{name: "NoURL", want: "URL must", config: jetstream.PublisherConfig{Subject: "orders"}},
		{name: "NoSubject", want: "exactly one", config: jetstream.PublisherConfig{URL: url}},
		{name: "Both", want: "exactly one", config: jetstream.PublisherConfig{URL: url, Subject: "orders", SubjectOf: func(*handler.Message) string { return "" }}},
		{name: "Wildcard", want: "wildcard", config: jetstream.PublisherConfig{URL: url, Subject: "orders.>"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := jetstream.NewPublisher(tt.config, offline(t)...).Publish(t.Context(), []*handler.Message{{ID: "evt_1"}})[0]

			require.ErrorContains(t, err, tt.want)
			require.True(t, handler.IsBrokerDown(err), "the events must wait for a correct config")
		})
	}
}
