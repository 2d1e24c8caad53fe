//go:build unix

package securekafka_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/certtest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
)

// site is the broker and the program that all subtests share.
type site struct {
	*brokertest.SecureKafka
	admin   *kadm.Client
	program string
	caFile  string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{SecureKafka: brokertest.NewSecureKafka(t), program: filepath.Join(t.TempDir(), "semel")}
	out, err := exec.Command("go", "build", "-C", "../..", "-o", s.program, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	s.caFile = certtest.File(t, s.CA.Cert)
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Admin))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	s.admin = kadm.NewClient(client)
	testkit.Await(t, "the broker's registration", func() bool {
		metadata, err := s.admin.BrokerMetadata(t.Context())
		return err == nil && len(metadata.Brokers) == 1
	})
	s.warmUp(t)
	return s
}

// warmUp makes the broker load its code for TLS. A relay logs only the first failures of an
// outage, so these must not be timeouts.
func (s *site) warmUp(t *testing.T) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.CA.Cert))
	conn, err := tls.Dial("tcp", s.OAuth, &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12})
	require.NoError(t, err)
	_ = conn.Close()
}

// testBundle is an outbox and a user without rights. The user's name is also the name of
// a topic with one partition, and the prefix of further topics.
type testBundle struct {
	*site
	db   *pgtest.DB
	name string
	env  []string
	log  *testkit.Log
}

func (s *site) setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{site: s, db: pgtest.New(t), name: strings.ToLower(rand.Text()), log: &testkit.Log{}}
	require.NoError(t, brokertest.CreateTopic(t.Context(), s.admin, b.name, 1, nil))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(b.log)
		}
	})
	return b
}

// grant allows a principal one operation on the bundle's topics.
func (b *testBundle) grant(t *testing.T, principal string, operation kadm.ACLOperation) {
	t.Helper()
	b.allow(t, kadm.NewACLs().Topics(b.name).Allow("User:"+principal).Operations(operation))
}

// allow creates an ACL for a prefix, and waits until the broker applies it.
func (b *testBundle) allow(t *testing.T, acl *kadm.ACLBuilder) {
	t.Helper()
	acl.AllowHosts("*").ResourcePatternType(kadm.ACLPatternPrefixed)
	_, err := b.admin.CreateACLs(t.Context(), acl)
	require.NoError(t, err)
	testkit.Await(t, "the ACL", func() bool {
		found, err := b.admin.DescribeACLs(t.Context(), acl)
		return err == nil && len(found[0].Described) > 0
	})
}

// mutualFlags returns the flags for a certificate and its key in one file.
func (b *testBundle) mutualFlags(file string) []string {
	return []string{"-kafka", b.Mutual, "-kafka-ca", b.caFile, "-kafka-cert", file}
}

// certificateFile issues the user's certificate.
func (b *testBundle) certificateFile(t *testing.T, ca *certtest.Identity) string {
	t.Helper()
	user := ca.Issue(t, b.name)
	return certtest.File(t, user.Cert, user.Key)
}

func (b *testBundle) command(args ...string) *exec.Cmd {
	cmd := exec.Command(b.program, append(args, "-schema", b.db.Schema)...)
	cmd.Env = append([]string{"DATABASE_URL=" + b.db.URL}, b.env...)
	return cmd
}

func (b *testBundle) startRelay(t *testing.T, flags ...string) *child.Process {
	t.Helper()
	cmd := b.command(slices.Concat([]string{"relay"}, flags)...)
	cmd.Stderr = b.log
	relay, err := child.Start(cmd)
	require.NoError(t, err)
	t.Cleanup(relay.Kill)
	return relay
}

// doctor returns the output of semel doctor on one line. Its exit code also depends on the database.
func (b *testBundle) doctor(flags ...string) string {
	out, _ := b.command(slices.Concat([]string{"doctor", "-consumer", b.name, "-retention", "14d"}, flags)...).CombinedOutput()
	return strings.Join(strings.Fields(string(out)), " ")
}

// write writes one event of an aggregate for each size. A payload is random, so that
// compression cannot shrink it.
func (b *testBundle) write(t *testing.T, topic, aggregate string, sizes ...int) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
		for _, size := range sizes {
			payload := make([]byte, size)
			_, _ = rand.Read(payload)
			event := outbox.Event{AggregateType: topic, AggregateID: aggregate, Type: "changed", Payload: payload}
			require.NoError(t, outbox.NewWriter(b.db.Schema).Write(t.Context(), tx, event))
		}
		return nil
	}))
}

// count returns the number of events that meet an SQL condition.
func (b *testBundle) count(t *testing.T, condition string) (n int) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM outbox WHERE `+condition).Scan(&n))
	return n
}

func (b *testBundle) awaitPublished(t *testing.T) {
	t.Helper()
	testkit.AwaitCount(t, "all events to be published", 0, func() int { return b.count(t, "published_at IS NULL") })
}

// awaitOutage waits until the relay logs an outage with this text. No event may have spent an attempt.
func (b *testBundle) awaitOutage(t *testing.T, text string) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("an outage with %q", text), func() bool { return b.log.Has("not counted as an attempt", text) })
	require.Zero(t, b.count(t, "last_error IS NOT NULL"))
}

// requireTopic requires records of these sizes, in order. It ignores copies, which a slow
// machine can cause.
func (b *testBundle) requireTopic(t *testing.T, topic string, sizes ...int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Admin), kgo.ConsumeTopics(topic))
	require.NoError(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var got []int
	for len(got) < len(sizes) {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err0(), "after %v", got)
		fetches.EachRecord(func(r *kgo.Record) {
			if !slices.Contains(got, len(r.Value)) {
				got = append(got, len(r.Value))
			}
		})
	}
	require.Equal(t, sizes, got)
}
