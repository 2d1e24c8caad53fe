package kafkaconn

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/input"
)

// maxCredentialFile limits a PEM file or a secret's file, in bytes. It is far above the size of a system's
// bundle of CAs.
const maxCredentialFile = 4 << 20

// dialTimeout bounds a connection with its TLS handshake.
const dialTimeout = 10 * time.Second

// tlsFiles has the paths of the PEM files for Kafka. Each may be empty.
type tlsFiles struct{ ca, cert, key string }

// dial opens a TLS connection to a broker. It reads the files each time, so that a renewed certificate needs
// no restart.
func (f tlsFiles) dial(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := f.config()
	if err != nil {
		return nil, err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
	return dialer.DialContext(ctx, network, address)
}

// config reads the files.
func (f tlsFiles) config() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.ca != "" {
		config.RootCAs = x509.NewCertPool()
		if err := f.addCAs(config.RootCAs); err != nil {
			return nil, err
		}
	}
	if f.cert != "" || f.key != "" {
		certificate, err := f.certificate()
		if err != nil {
			return nil, err
		}
		// Always send the certificate. If it were in config.Certificates, Go would silently send none to a broker
		// that lists only other CAs.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
	}
	return config, nil
}

// addCAs adds the certificates of -kafka-ca to pool.
func (f tlsFiles) addCAs(pool *x509.CertPool) error {
	text, err := readCredential("-kafka-ca", f.ca)
	if err != nil {
		return err
	}
	if !pool.AppendCertsFromPEM(text) {
		return noCertificate("-kafka-ca")
	}
	return nil
}

// certificate returns the client certificate with its chain and its key.
func (f tlsFiles) certificate() (*tls.Certificate, error) {
	if f.cert == "" {
		return nil, errors.New("-kafka-key needs -kafka-cert")
	}
	chain, err := readBlocks("-kafka-cert", f.cert, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	if len(chain) == 0 {
		return nil, noCertificate("-kafka-cert")
	}
	key, err := f.privateKey()
	if err != nil {
		return nil, err
	}
	certificate, err := pair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("use the certificate of -kafka-cert with its key: %w", err)
	}
	if end := certificate.Leaf.NotAfter; time.Now().After(end) {
		return nil, fmt.Errorf("the certificate of -kafka-cert expired at %s: renew it", end.UTC().Format(time.RFC3339))
	}
	return certificate, nil
}

func (f tlsFiles) privateKey() (*pem.Block, error) {
	flag := "-kafka-key"
	if f.key == "" {
		flag = "-kafka-cert"
	}
	keys, err := readBlocks(flag, cmp.Or(f.key, f.cert), "PRIVATE KEY")
	switch {
	case err != nil:
		return nil, err
	case len(keys) == 0:
		return nil, fmt.Errorf("the file of %s has no private key in PEM form: name the key's file with -kafka-key", flag)
	case keys[0].Type == "ENCRYPTED PRIVATE KEY" || keys[0].Headers["DEK-Info"] != "": // PKCS #8, or OpenSSL's older form
		return nil, fmt.Errorf("the key in the file of %s is encrypted: remove its passphrase with openssl pkey", flag)
	}
	return keys[0], nil
}

// pair joins a chain and its key. TLS requires the key's certificate to be first, but some tools export the
// CAs before it. So pair tries each certificate in first place. If none fits, it returns the first error.
func pair(chain []*pem.Block, key *pem.Block) (*tls.Certificate, error) {
	var first error
	for i := range chain {
		var text []byte
		for _, block := range slices.Concat(chain[i:i+1], chain[:i], chain[i+1:]) {
			text = append(text, pem.EncodeToMemory(block)...)
		}
		certificate, err := tls.X509KeyPair(text, pem.EncodeToMemory(key))
		if err == nil {
			return &certificate, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func noCertificate(flag string) error {
	return fmt.Errorf("the file of %s has no certificate in PEM form: convert a JKS, PKCS #12 or DER file first", flag)
}

// readBlocks returns the blocks of a PEM file whose type ends in kind.
func readBlocks(from, path, kind string) ([]*pem.Block, error) {
	text, err := readCredential(from, path)
	if err != nil {
		return nil, err
	}
	var blocks []*pem.Block
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			blocks = append(blocks, block)
		}
	}
	return blocks, nil
}

// readCredential returns a file's text without byte order marks. from names the flag or the
// variable. Errors omit the path, because a user may have given the secret in its place.
func readCredential(from, path string) ([]byte, error) {
	text, err := input.ReadFile("file", path, maxCredentialFile)
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if err != nil {
		return nil, fmt.Errorf("read the file of %s: %w", from, err)
	}
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil), nil
}
