//go:build unix

package brokertest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/certtest"
)

// SecureKafka is a private broker that allows only the operations of its ACLs. It ends with its test.
type SecureKafka struct {
	// CA has issued the broker's certificate, and the broker trusts only its clients.
	CA *certtest.Identity

	// Admin is a port without TLS, where every client may do everything.
	Admin string

	// Mutual is a port that requires a client certificate. The principal is like User:CN=name.
	Mutual string

	// OAuth is a port with TLS and OAUTHBEARER. It takes an unsigned JWT with the scope
	// kafka, and ends a session when that expires. The principal is like User:subject.
	OAuth string
}

const secureProperties = `
listeners=PLAINTEXT://{admin},CONTROLLER://{controller},MUTUAL://{mutual},OAUTH://{oauth}
advertised.listeners=PLAINTEXT://{admin},MUTUAL://{mutual},OAUTH://{oauth}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MUTUAL:SSL,OAUTH:SASL_SSL
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
message.max.bytes=1048588
ssl.keystore.type=PEM
ssl.keystore.location={keystore}
ssl.truststore.type=PEM
ssl.truststore.location={truststore}
listener.name.mutual.ssl.client.auth=required
listener.name.oauth.sasl.enabled.mechanisms=OAUTHBEARER
listener.name.oauth.oauthbearer.connections.max.reauth.ms=3600000
listener.name.oauth.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
	unsecuredLoginStringClaim_sub="broker" unsecuredValidatorRequiredScope="kafka";
`

// NewSecureKafka starts the broker, and waits until it accepts connections.
func NewSecureKafka(tb testing.TB) *SecureKafka {
	tb.Helper()
	c := newCluster(tb, "kafka") // It reserves the ports, and ends its first node.
	host, port, err := net.SplitHostPort(c.Addresses[0])
	require.NoError(tb, err)
	first, err := strconv.Atoi(port)
	require.NoError(tb, err)
	k := &SecureKafka{CA: certtest.NewCA(tb, "Kafka CA"), Admin: c.Addresses[0], Mutual: c.Addresses[1], OAuth: c.Addresses[2]}
	broker := k.CA.Issue(tb, "broker")
	properties := strings.NewReplacer(
		"{admin}", k.Admin, "{controller}", fmt.Sprint(host, ":", first+1), "{mutual}", k.Mutual, "{oauth}", k.OAuth,
		"{keystore}", certtest.File(tb, broker.Key, broker.Cert), "{truststore}", certtest.File(tb, k.CA.Cert),
	).Replace(secureProperties)
	require.NoError(tb, os.WriteFile(filepath.Join(c.dir, "more.properties"), []byte(properties), 0o600))
	c.nodes[0] = startServer(tb, c.script(tb, "alone", strconv.Itoa(os.Getpid())), filepath.Join(c.dir, "out"))
	c.nodes[0].await(tb, func() bool { return accepts(k.Admin) && accepts(k.Mutual) && accepts(k.OAuth) })
	return k
}
