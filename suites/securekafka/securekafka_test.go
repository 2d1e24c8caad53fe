//go:build unix

package securekafka_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/certtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The subtests share one broker, because its start takes most of the time.
func TestSecureKafka(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSite(t)
	for name, test := range map[string]func(*testing.T, *testBundle){
		"ACL":                testACL,
		"ACLOfOneTopic":      testACLOfOneTopic,
		"RotatedCertificate": testRotatedCertificate,
		"LargeEvents":        testLargeEvents,
		"OAuth":              testOAuth,
		"Doctor":             testDoctor,
		"DoctorAdvice":       testDoctorAdvice,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			test(t, s.setup(t))
		})
	}
}

// Without its ACL the relay waits and loses nothing. Write on the topic is all that it needs.
func testACL(t *testing.T, b *testBundle) {
	user := b.CA.Issue(t, b.name)
	b.write(t, b.name, "1", 1, 2, 3)
	relay := b.startRelay(t, append(b.mutualFlags(certtest.File(t, user.Cert)), "-kafka-key", certtest.File(t, user.Key), "-attempt-timeout", "30s")...)
	b.awaitOutage(t, "grant the client Write")

	b.grant(t, "CN="+b.name, kadm.OpWrite)

	b.awaitPublished(t)
	relay.Finish(t)
	b.requireTopic(t, b.name, 1, 2, 3)
}

// A forbidden topic delays only its own events.
func testACLOfOneTopic(t *testing.T, b *testBundle) {
	forbidden := "other-" + b.name
	require.NoError(t, brokertest.CreateTopic(t.Context(), b.admin, forbidden, 1, nil))
	b.grant(t, "CN="+b.name, kadm.OpWrite)
	b.write(t, forbidden, "1", 1, 2)
	b.write(t, b.name, "1", 3)
	b.startRelay(t, b.mutualFlags(b.certificateFile(t, b.CA))...)
	testkit.Await(t, "the refusal", func() bool { return b.count(t, "last_error LIKE '%grant the client Write on the topic'") > 0 })
	b.requireTopic(t, b.name, 3)

	b.allow(t, kadm.NewACLs().Topics(forbidden).Allow("User:CN="+b.name).Operations(kadm.OpWrite))

	b.awaitPublished(t)
	b.requireTopic(t, forbidden, 1, 2)
}

// A refused certificate is an outage, which a new file ends without a restart.
func testRotatedCertificate(t *testing.T, b *testBundle) {
	b.grant(t, "CN="+b.name, kadm.OpWrite)
	b.write(t, b.name, "1", 1, 2)
	file := b.certificateFile(t, certtest.NewCA(t, "another CA"))
	b.startRelay(t, append(b.mutualFlags(file), "-attempt-timeout", "10s")...)
	b.awaitOutage(t, "-kafka-cert")

	intermediate := b.CA.Intermediate(t, "intermediate")
	user := intermediate.Issue(t, b.name)
	certtest.Replace(t, file, user.Key, intermediate.Cert, user.Cert)

	b.awaitPublished(t)
	b.requireTopic(t, b.name, 1, 2)
}

// An event of 1.2 MB was quarantined although its topic takes 8 MB. Now each topic
// decides, without a flag and without a further ACL.
func testLargeEvents(t *testing.T, b *testBundle) {
	wide := b.name + "-wide"
	require.NoError(t, brokertest.CreateTopic(t.Context(), b.admin, wide, 1, map[string]*string{"max.message.bytes": new("8388608")}))
	b.grant(t, "CN="+b.name, kadm.OpWrite)
	b.write(t, wide, "1", 1, 1_200_000, 2, 7_000_000, 1_300_000, 3)
	b.write(t, b.name, "too large", 1_200_000, 4)
	b.write(t, b.name, "fits", 600_000, 600_001, 600_002)

	b.startRelay(t, append(b.mutualFlags(b.certificateFile(t, b.CA)), "-attempt-timeout", "30s")...)

	b.requireTopic(t, wide, 1, 1_200_000, 2, 7_000_000, 1_300_000, 3)
	b.requireTopic(t, b.name, 600_000, 600_001, 600_002)
	testkit.Await(t, "the quarantine", func() bool { return b.log.Has("event is in quarantine", "max.message.bytes", "-kafka-batch-bytes") })
	testkit.Await(t, "the marks", func() bool { return b.count(t, "published_at IS NULL") == 2 })
}

const clientSecret = "hunter2+/="

// tokenEndpoint issues unsigned tokens over TLS.
type tokenEndpoint struct {
	url string

	// mu guards the fields below.
	mu      sync.Mutex
	failing bool
	expiry  int64 // expiry is the Unix time at which the last token ends.
}

// setFailing starts or ends an outage, and returns the expiry of the last token.
func (e *tokenEndpoint) setFailing(failing bool) (expiry int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failing = failing
	return e.expiry
}

// tokenLifetime is short, so that the test sees a token expire.
const tokenLifetime = 5

func (b *testBundle) startTokenEndpoint(t *testing.T) *tokenEndpoint {
	t.Helper()
	e := &tokenEndpoint{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.failing || r.PostFormValue("client_secret") != clientSecret {
			http.Error(w, "no token for "+r.PostFormValue("client_secret"), http.StatusServiceUnavailable)
			return
		}
		e.expiry = time.Now().Unix() + tokenLifetime + 1
		claims := fmt.Appendf(nil, `{"sub":%q,"scope":[%q],"exp":%d}`, r.PostFormValue("client_id"), r.PostFormValue("scope"), e.expiry)
		encode := base64.RawURLEncoding.EncodeToString
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + ".", "expires_in": tokenLifetime})
	}))
	server.TLS = b.CA.Issue(t, "provider").ServerConfig()
	server.StartTLS()
	t.Cleanup(server.Close)
	e.url = server.URL
	b.env = []string{"KAFKA_OAUTH_CLIENT_ID=" + b.name, "KAFKA_OAUTH_CLIENT_SECRET_FILE=" + certtest.File(t, clientSecret, "\n")}
	return e
}

func (b *testBundle) oauthFlags(e *tokenEndpoint, scope string) []string {
	return []string{"-kafka", b.OAuth, "-kafka-ca", b.caFile, "-kafka-login", "oauthbearer", "-kafka-oauth-url", e.url, "-kafka-oauth-scopes", scope}
}

// The relay outlives its token. If the endpoint fails then, the events wait for it.
func testOAuth(t *testing.T, b *testBundle) {
	endpoint := b.startTokenEndpoint(t)
	b.grant(t, b.name, kadm.OpWrite)
	b.write(t, b.name, "1", 1)
	relay := b.startRelay(t, b.oauthFlags(endpoint, "kafka")...)
	b.awaitPublished(t)

	expiry := endpoint.setFailing(true)
	testkit.Await(t, "the token's expiry", func() bool { return time.Now().Unix() > expiry })
	b.write(t, b.name, "1", 2, 3)
	b.awaitOutage(t, "get a token from -kafka-oauth-url: status 503")
	endpoint.setFailing(false)

	b.awaitPublished(t)
	relay.Finish(t)
	b.requireTopic(t, b.name, 1, 2, 3)
	require.NotContains(t, b.log.String(), "hunter2")
}

// The doctor needs DescribeConfigs on the topics, and Describe on a group and its topics.
func testDoctor(t *testing.T, b *testBundle) {
	const checked = "the topic keeps records"
	flags := b.mutualFlags(b.certificateFile(t, b.CA))
	require.Contains(t, b.doctor(append(flags, "-topics", b.name)...), "grant DESCRIBE_CONFIGS")

	b.grant(t, "CN="+b.name, kadm.OpDescribeConfigs)
	require.Contains(t, b.doctor(append(flags, "-topics", b.name)...), checked)

	var offsets kadm.Offsets
	offsets.AddOffset(b.name, 0, 0, -1)
	testkit.Await(t, "the group's commit", func() bool { return b.admin.CommitAllOffsets(t.Context(), b.name, offsets) == nil })
	b.allow(t, kadm.NewACLs().Groups(b.name).Allow("User:CN="+b.name).Operations(kadm.OpDescribe))
	b.grant(t, "CN="+b.name, kadm.OpDescribe)
	require.Contains(t, b.doctor(flags...), checked)
}

// Each mistake in the flags gets the advice that mends it.
func testDoctorAdvice(t *testing.T, b *testBundle) {
	endpoint := b.startTokenEndpoint(t)
	file := b.certificateFile(t, b.CA)
	for _, tt := range []struct {
		name  string
		flags []string
		want  string
	}{
		{name: "UnknownCA", flags: []string{"-kafka", b.Mutual, "-kafka-cert", file}, want: "name the CA of the brokers with -kafka-ca"},
		{name: "NoCertificate", flags: []string{"-kafka", b.Mutual, "-kafka-ca", b.caFile}, want: "-kafka-cert"},
		{name: "PortWithoutTLS", flags: []string{"-kafka", b.Admin, "-kafka-tls"}, want: "-kafka-tls"},
		{name: "NoLogin", flags: []string{"-kafka", b.OAuth, "-kafka-ca", b.caFile}, want: "-kafka-login"},
		{name: "WrongScope", flags: b.oauthFlags(endpoint, "mail"), want: "-kafka-oauth-scopes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Contains(t, b.doctor(append(tt.flags, "-topics", b.name)...), tt.want)
		})
	}
}
