package as2

import (
	"crypto"
	_ "crypto/sha256" // for crypto.SHA256
	_ "crypto/sha512" // for crypto.SHA384 and crypto.SHA512
	"encoding/base64"
	"strings"
)

// DefaultMIC is the algorithm used if the sender requests none.
const DefaultMIC = "sha-256"

// hashOf looks up an algorithm by its current or legacy name. SHA-1 and MD5 are
// insecure and not supported.
func hashOf(name string) (crypto.Hash, bool) {
	switch strings.ReplaceAll(strings.ToLower(name), "-", "") {
	case "sha256":
		return crypto.SHA256, true
	case "sha384":
		return crypto.SHA384, true
	case "sha512":
		return crypto.SHA512, true
	default:
		return 0, false
	}
}

// MIC returns the message integrity check of body, formatted for an MDN. It
// uses the sender's algorithm and spelling.
//
// It covers only the content. RFC 4130, section 7.3.1, includes MIME headers
// only for signed or encrypted messages. For others it excludes all headers,
// "since these are sometimes altered or reordered".
func (r *Request) MIC(body []byte) string { return MIC(r.MICAlgorithm, body) }

// MIC is like [Request.MIC] with an explicit algorithm. It returns "" for an
// unknown algorithm.
func MIC(algorithm string, content []byte) string {
	hash, ok := hashOf(algorithm)
	if !ok {
		return ""
	}
	sum := hash.New()
	sum.Write(content)
	return base64.StdEncoding.EncodeToString(sum.Sum(nil)) + ", " + algorithm
}
