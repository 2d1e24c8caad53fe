package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Environment variables for the brokers and the credentials. Credentials have
// no flag.
const (
	kafkaVariable         = "KAFKA_BROKERS"
	kafkaUserVariable     = "KAFKA_USERNAME"
	kafkaPasswordVariable = "KAFKA_PASSWORD"
)

// kafkaFlags tell a command how to connect to Kafka.
type kafkaFlags struct {
	brokers, login string
	tls            bool
	files          tlsFiles
	oauth          oauthFlags
}

// kafkaFlags adds the flags of the connection. purpose begins the help of -kafka.
func (c *invocation) kafkaFlags(f *kafkaFlags, purpose string) {
	c.flags.StringVar(&f.brokers, "kafka", "", purpose+"; seed broker `addresses`, host:port,... (default $"+kafkaVariable+")")
	c.flags.BoolVar(&f.tls, "kafka-tls", false, "Kafka: connect with TLS")
	c.flags.StringVar(&f.files.ca, "kafka-ca", "", "Kafka: connect with TLS, and trust the CAs in this PEM `file` (default those of the system)")
	c.flags.StringVar(&f.files.cert, "kafka-cert", "", "Kafka: connect with TLS, and present the client certificate in this PEM `file`")
	c.flags.StringVar(&f.files.key, "kafka-key", "", "Kafka: the PEM `file` with the certificate's key (default the file of -kafka-cert)")
	c.flags.StringVar(&f.login, "kafka-login", "", "Kafka: log in by this `mechanism`: plain, scram-sha-256 or scram-sha-512 as $"+kafkaUserVariable+" with $"+kafkaPasswordVariable+
		"; oauthbearer as $"+oauthIDVariable+" with $"+oauthSecretVariable+" or $"+oauthSecretFileVariable)
	c.flags.StringVar(&f.oauth.url, "kafka-oauth-url", "", "Kafka: the `URL` of the token endpoint, for -kafka-login oauthbearer")
	c.flags.StringVar(&f.oauth.scopes, "kafka-oauth-scopes", "", "Kafka: request a token with these `scopes`, a,b,...")
	c.flags.StringVar(&f.oauth.extensions, "kafka-oauth-extensions", "", "Kafka: send these SASL `extensions` with the token, name=value,...")
}

func (f *kafkaFlags) given() bool { return *f != kafkaFlags{} }

func (f *kafkaFlags) usesTLS() bool { return f.tls || f.files != tlsFiles{} }

// kafkaCluster creates clients that connect as the flags say. It is safe for concurrent use.
type kafkaCluster struct {
	seeds   []string
	opts    []kgo.Opt
	failure *connectFailure
}

// kafkaCluster checks the flags, their files and the credentials. It makes no connection.
func (c *invocation) kafkaCluster(f *kafkaFlags) (*kafkaCluster, error) {
	seeds, err := c.kafkaSeeds(f)
	if err != nil {
		return nil, err
	}
	failure := &connectFailure{}
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.WithHooks(failure)}
	if f.usesTLS() {
		if _, err := f.files.config(); err != nil {
			return nil, c.usage("%s", err)
		}
		opts = append(opts, kgo.Dialer(f.files.dial))
	}
	login, err := f.loginOptions()
	if err != nil {
		return nil, c.usage("%s", err)
	}
	return &kafkaCluster{seeds: seeds, opts: append(opts, login...), failure: failure}, nil
}

// String returns the seed brokers.
func (k *kafkaCluster) String() string { return strings.Join(k.seeds, ",") }

// newClient returns a client with further options. The caller closes it.
func (k *kafkaCluster) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(slices.Concat(k.opts, opts)...)
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client for %s: %w", k, err)
	}
	return client, nil
}

func (c *invocation) kafkaSeeds(f *kafkaFlags) (seeds []string, err error) {
	brokers, from := address("kafka", f.brokers, kafkaVariable)
	for i, broker := range splitList(strings.ReplaceAll(brokers, ";", ",")) {
		seed, err := f.seed(broker)
		if err != nil {
			return nil, c.usage("read the brokers in %s: address %d %s", from, i+1, err)
		}
		seeds = append(seeds, seed)
	}
	if len(seeds) == 0 {
		return nil, c.usage("no Kafka broker: give -kafka or set $%s, for example localhost:9092", kafkaVariable)
	}
	return seeds, nil
}

// splitList splits a value at commas and white space.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// kafkaSchemes holds the prefixes that other tools write before a broker, with the flags that they imply.
var kafkaSchemes = map[string]struct{ tls, login bool }{
	"": {}, "kafka": {}, "tcp": {}, "plaintext": {},
	"ssl": {tls: true}, "kafka+ssl": {tls: true},
	"sasl_plaintext": {login: true}, "sasl_ssl": {tls: true, login: true},
}

// seed returns the host and port of a broker. Its errors omit the text, which may hold a password.
func (f *kafkaFlags) seed(broker string) (string, error) {
	scheme, host, hasScheme := strings.Cut(bare(broker), "://")
	if !hasScheme {
		scheme, host = "", scheme
	}
	host = strings.TrimSuffix(host, "/")
	needs, known := kafkaSchemes[strings.ToLower(scheme)]
	switch {
	case !known || host == "" || !hostName.MatchString(host):
		return "", errors.New("is not of the form host:9092; for credentials, use -kafka-login")
	case needs.tls && !f.usesTLS():
		return "", errors.New("asks for TLS: give -kafka-tls")
	case needs.login && f.login == "":
		return "", errors.New("asks for SASL: give -kafka-login")
	}
	return host, nil
}

// loginOptions returns the client's options for SASL.
func (f *kafkaFlags) loginOptions() ([]kgo.Opt, error) {
	switch {
	case f.login == "oauthbearer":
		return f.oauth.options(f.files)
	case f.oauth != oauthFlags{}:
		return nil, errors.New("the flags -kafka-oauth-* need -kafka-login oauthbearer")
	case f.login == "":
		return nil, nil
	}
	login, err := passwordLogin(f.login)
	if err != nil {
		return nil, err
	}
	return []kgo.Opt{kgo.SASL(login)}, nil
}

func passwordLogin(mechanism string) (sasl.Mechanism, error) {
	user, password := os.Getenv(kafkaUserVariable), os.Getenv(kafkaPasswordVariable)
	var login sasl.Mechanism
	switch mechanism {
	case "plain":
		login = plain.Auth{User: user, Pass: password}.AsMechanism()
	case "scram-sha-256":
		login = scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "scram-sha-512":
		login = scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	default:
		return nil, fmt.Errorf("-kafka-login %q: must be plain, scram-sha-256, scram-sha-512 or oauthbearer", mechanism)
	}
	if user == "" || password == "" {
		return nil, fmt.Errorf("-kafka-login needs $%s and $%s", kafkaUserVariable, kafkaPasswordVariable)
	}
	return login, nil
}
