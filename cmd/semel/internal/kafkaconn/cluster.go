package kafkaconn

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/misread"
)

// BrokersVariable names the environment variable that replaces -kafka.
const BrokersVariable = "KAFKA_BROKERS"

// Environment variables for the credentials, which have no flag.
const (
	userVariable     = "KAFKA_USERNAME"
	passwordVariable = "KAFKA_PASSWORD"
)

// Flags tell a command how to connect to Kafka.
type Flags struct {
	// Brokers is the value of -kafka.
	Brokers string

	login string
	tls   bool
	files tlsFiles
	oauth oauthFlags
}

// Declare adds the flags of the connection. purpose begins the help of -kafka.
func (f *Flags) Declare(flags *flag.FlagSet, purpose string) {
	flags.StringVar(&f.Brokers, "kafka", "", purpose+"; specify the seed broker `addresses` as host:port,... (default $"+BrokersVariable+")")
	flags.BoolVar(&f.tls, "kafka-tls", false, "Kafka: connect with TLS")
	flags.StringVar(&f.files.ca, "kafka-ca", "", "Kafka: connect with TLS, and trust the CAs in this PEM `file` (default: the system CAs)")
	flags.StringVar(&f.files.cert, "kafka-cert", "", "Kafka: connect with TLS, and present the client certificate in this PEM `file`")
	flags.StringVar(&f.files.key, "kafka-key", "", "Kafka: PEM `file` containing the private key for the client certificate (default: the -kafka-cert file)")
	flags.StringVar(&f.login, "kafka-login", "", "Kafka: SASL `mechanism` to log in with; plain, scram-sha-256 and scram-sha-512 use $"+userVariable+" and $"+passwordVariable+
		"; oauthbearer uses $"+oauthIDVariable+" and either $"+oauthSecretVariable+" or $"+oauthSecretFileVariable)
	flags.StringVar(&f.oauth.url, "kafka-oauth-url", "", "Kafka: token endpoint `URL` for -kafka-login oauthbearer")
	flags.StringVar(&f.oauth.scopes, "kafka-oauth-scopes", "", "Kafka: request a token with these comma-separated `scopes`")
	flags.StringVar(&f.oauth.audience, "kafka-oauth-audience", "", "Kafka: request a token for this `audience` (required by Auth0)")
	flags.StringVar(&f.oauth.extensions, "kafka-oauth-extensions", "", "Kafka: send these SASL `extensions` with the token, in the form name=value,...")
}

// Given reports whether the command line has one of the flags.
func (f *Flags) Given() bool { return *f != Flags{} }

func (f *Flags) usesTLS() bool { return f.tls || f.files != tlsFiles{} }

// Cluster creates clients that connect as the flags say. It is safe for concurrent use.
type Cluster struct {
	seeds   []string
	opts    []kgo.Opt
	failure *connectFailure // the last failed connection of any client, for Explain
}

// Cluster checks the flags, their files and the credentials. It makes no connection,
// so each error is a mistake in those settings.
func (f *Flags) Cluster() (*Cluster, error) {
	seeds, err := f.seeds()
	if err != nil {
		return nil, err
	}
	failure := &connectFailure{}
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.WithHooks(failure)}
	if f.usesTLS() {
		if _, err := f.files.config(); err != nil { // only a check: dial reads the files again
			return nil, err
		}
		opts = append(opts, kgo.Dialer(f.files.dial))
	}
	login, err := f.loginOptions()
	if err != nil {
		return nil, err
	}
	return &Cluster{seeds: seeds, opts: append(opts, login...), failure: failure}, nil
}

// String returns the seed brokers.
func (k *Cluster) String() string { return strings.Join(k.seeds, ",") }

// NewClient returns a client with further options. The caller closes it.
func (k *Cluster) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(slices.Concat(k.opts, opts)...)
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client for %s: %w", k, err)
	}
	return client, nil
}

// Explain adds the likely cause and the remedy to a publisher's error. It wraps err, so an outage still
// counts as one.
func (k *Cluster) Explain(err error) error { return k.failure.explain(err) }

// seeds returns the addresses in -kafka or its variable. A client learns the other brokers from these.
func (f *Flags) seeds() (seeds []string, err error) {
	brokers, from := input.Address("kafka", f.Brokers, BrokersVariable)
	for i, broker := range splitList(strings.ReplaceAll(brokers, ";", ",")) {
		seed, err := f.seed(broker)
		if err != nil {
			return nil, fmt.Errorf("read the brokers in %s: address %d %w", from, i+1, err)
		}
		seeds = append(seeds, seed)
	}
	if len(seeds) == 0 {
		return nil, fmt.Errorf("no Kafka broker: give -kafka or set $%s, for example localhost:9092", BrokersVariable)
	}
	return seeds, nil
}

// splitList splits a value at commas and white space.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// schemes holds the prefixes that other tools write before a broker, as in sasl_ssl://host:9092. Each says
// whether the command line must also have the flags for TLS and for a login.
var schemes = map[string]struct{ tls, login bool }{
	"": {}, "kafka": {}, "tcp": {}, "plaintext": {},
	"ssl": {tls: true}, "kafka+ssl": {tls: true},
	"sasl_plaintext": {login: true}, "sasl_ssl": {tls: true, login: true},
}

// seed returns the host and port of a broker. Its errors omit the text, which may hold a password.
func (f *Flags) seed(broker string) (string, error) {
	scheme, host, hasScheme := strings.Cut(input.Bare(broker), "://")
	if !hasScheme {
		scheme, host = "", scheme
	}
	host = strings.TrimSuffix(host, "/")
	needs, known := schemes[strings.ToLower(scheme)]
	switch {
	case !known || host == "" || misread.Host(host):
		return "", errors.New("is not of the form host:9092; for credentials, use -kafka-login")
	case needs.tls && !f.usesTLS():
		return "", errors.New("asks for TLS: give -kafka-tls")
	case needs.login && f.login == "":
		return "", errors.New("asks for SASL: give -kafka-login")
	}
	return host, nil
}

// Logins returns the values of -kafka-login.
func Logins() []string { return []string{"plain", "scram-sha-256", "scram-sha-512", "oauthbearer"} }

// loginOptions returns the client's options for SASL.
func (f *Flags) loginOptions() ([]kgo.Opt, error) {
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
	user, password := os.Getenv(userVariable), os.Getenv(passwordVariable)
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
		return nil, fmt.Errorf("-kafka-login needs $%s and $%s", userVariable, passwordVariable)
	}
	return login, nil
}
