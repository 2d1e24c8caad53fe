package kafkaconn

import (
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/certtest"
)

func TestTLSFiles(t *testing.T) {
	t.Parallel()

	root, other := certtest.NewCA(t, "root"), certtest.NewCA(t, "other")
	ca := root.Intermediate(t, "intermediate")
	user, expired := ca.Issue(t, "relay"), ca.IssueExpired(t, "relay")
	file := func(texts ...string) string { return certtest.File(t, texts...) }
	windows := func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") }
	block := func(kind string, headers map[string]string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: []byte("bytes")}))
	}
	legacy := map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}
	tests := []struct {
		name  string
		files tlsFiles
		chain int
		want  string
	}{
		{name: "TwoFiles", files: tlsFiles{ca: file(root.Cert), cert: file(user.Cert), key: file(user.Key)}, chain: 1},
		{name: "OneFileForAll", files: tlsFiles{ca: file(user.Key, root.Cert), cert: file(user.Key, user.Cert, ca.Cert)}, chain: 2},
		{name: "CAsFirst", files: tlsFiles{cert: file(root.Cert, ca.Cert, user.Cert, user.Key)}, chain: 3},
		{name: "Windows", files: tlsFiles{ca: file(windows(root.Cert)), cert: file(windows(user.Cert), windows(user.Key))}, chain: 1},
		{name: "ExportedByOpenSSL", files: tlsFiles{cert: file("Bag Attributes\n  friendlyName: x\n", user.Cert, block("EC PARAMETERS", nil), user.Key)}, chain: 1},
		{name: "Encrypted", files: tlsFiles{cert: file(user.Cert), key: file(block("ENCRYPTED PRIVATE KEY", nil))}, want: "-kafka-key is encrypted"},
		{name: "EncryptedLegacy", files: tlsFiles{cert: file(user.Cert, block("RSA PRIVATE KEY", legacy))}, want: "-kafka-cert is encrypted"},
		{name: "NoKey", files: tlsFiles{cert: file(user.Cert)}, want: "name the key's file with -kafka-key"},
		{name: "OnlyKey", files: tlsFiles{key: file(user.Key)}, want: "-kafka-key needs -kafka-cert"},
		{name: "Swapped", files: tlsFiles{cert: file(user.Key), key: file(user.Cert)}, want: "-kafka-cert has no certificate"},
		{name: "AnotherKey", files: tlsFiles{cert: file(user.Cert, other.Key)}, want: "private key does not match"},
		{name: "Expired", files: tlsFiles{cert: file(expired.Cert, expired.Key)}, want: "the certificate of -kafka-cert expired at"},
		{name: "JavaKeyStore", files: tlsFiles{ca: file("\xfe\xed\xfe\xed")}, want: "-kafka-ca has no certificate in PEM form: convert a JKS"},
		{name: "KeyInPlaceOfPath", files: tlsFiles{cert: file(user.Cert), key: user.Key}, want: "read the file of -kafka-key"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			config, err := tt.files.config()

			if tt.want != "" {
				require.ErrorContains(t, err, tt.want)
				require.NotContains(t, err.Error(), "BEGIN")
				return
			}
			require.NoError(t, err)
			certificate, err := config.GetClientCertificate(nil)
			require.NoError(t, err)
			require.Equal(t, "relay", certificate.Leaf.Subject.CommonName)
			require.Len(t, certificate.Certificate, tt.chain)
		})
	}
}

// If a certificate expires in a running relay, the client reports only a timeout.
func TestConnectFailure(t *testing.T) {
	t.Parallel()

	var failure connectFailure
	timeout := handler.Unavailable(fmt.Errorf("publish: %w", kgo.ErrRecordTimeout))
	refused := handler.Permanent(errors.New("refused"))

	failure.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, errors.New("the certificate expired"))
	require.ErrorContains(t, failure.explain(timeout), "the last connection failed: the certificate expired")
	require.ErrorIs(t, failure.explain(timeout), timeout)
	require.Equal(t, refused, failure.explain(refused))
	require.NoError(t, failure.explain(nil))

	failure.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, nil)
	require.Equal(t, timeout, failure.explain(timeout))
}
