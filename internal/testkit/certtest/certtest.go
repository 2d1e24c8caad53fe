// Package certtest issues certificates for tests of TLS.
package certtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Identity is a certificate with its key. It is safe for concurrent use.
type Identity struct {
	// Cert and Key are PEM texts. The key has the form PKCS #8.
	Cert, Key string

	certificate *x509.Certificate
	key         crypto.Signer
}

// NewCA returns a root CA with this common name.
func NewCA(tb testing.TB, name string) *Identity {
	tb.Helper()
	return sign(tb, authority(name), nil)
}

// Intermediate returns a CA below this one.
func (id *Identity) Intermediate(tb testing.TB, name string) *Identity {
	tb.Helper()
	return sign(tb, authority(name), id)
}

// Issue returns a certificate for a client, or for a server at 127.0.0.1.
func (id *Identity) Issue(tb testing.TB, name string) *Identity {
	tb.Helper()
	return sign(tb, leaf(name), id)
}

// IssueExpired is like [Identity.Issue], but the certificate expired an hour ago.
func (id *Identity) IssueExpired(tb testing.TB, name string) *Identity {
	tb.Helper()
	template := leaf(name)
	template.NotAfter = time.Now().Add(-time.Hour)
	return sign(tb, template, id)
}

// ServerConfig returns the settings of a server that presents this certificate.
func (id *Identity) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{{Certificate: [][]byte{id.certificate.Raw}, PrivateKey: id.key}},
	}
}

// File joins texts in a temporary file, and returns its path.
func File(tb testing.TB, texts ...string) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "file.pem")
	Replace(tb, path, texts...)
	return path
}

// Replace replaces a file in one step, as Kubernetes does with a secret.
func Replace(tb testing.TB, path string, texts ...string) {
	tb.Helper()
	require.NoError(tb, os.WriteFile(path+".new", []byte(strings.Join(texts, "")), 0o600))
	require.NoError(tb, os.Rename(path+".new", path))
}

func leaf(name string) *x509.Certificate {
	return &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		NotBefore:   time.Now().Add(-24 * time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
}

func authority(name string) *x509.Certificate {
	template := leaf(name)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	return template
}

// sign creates a key and its certificate. If issuer is nil, the key signs it.
func sign(tb testing.TB, template *x509.Certificate, issuer *Identity) *Identity {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(tb, err)
	if issuer == nil {
		issuer = &Identity{certificate: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.certificate, key.Public(), issuer.key)
	require.NoError(tb, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(tb, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(tb, err)
	return &Identity{
		Cert:        string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		Key:         string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})),
		certificate: certificate,
		key:         key,
	}
}
