package idempotency

import (
	"cmp"
	"context"

	"github.com/semel-go/semel/dedup"
)

// defaultFingerprint returns the hash that tells a repeat from a different request with the same key. It
// is stored, and processes of all releases compare it. So its formula never changes.
func (req *request) defaultFingerprint() dedup.ID {
	if req.form != nil { // outer middleware has parsed the body as a form, so hash the text of describeForm
		return req.hash([]byte("form"), req.form)
	}
	return req.hash(req.body)
}

// customFingerprint returns the hash of the result of [Config.Fingerprint], or "" if there is none. With "",
// only the default fingerprint is compared. A request without a key needs no hash, because no later request
// is compared with it.
func (k *Keys) customFingerprint(ctx context.Context, req *request) string {
	if k.cfg.Fingerprint == nil || req.keyless {
		return ""
	}
	content, err := k.cfg.Fingerprint(req.copyForSetting(ctx))
	if err != nil || len(content) == 0 { // the handler answers an invalid body in its own way
		return ""
	}
	return req.hash(content).String()
}

// hash returns a hash of the method, the path, the query and content.
func (req *request) hash(content ...[]byte) dedup.ID {
	r := req.original
	target := cmp.Or(r.RequestURI, r.URL.RequestURI()) // a router may have stripped a prefix from the URL
	return dedup.HashID(append([][]byte{[]byte(r.Method), []byte(target)}, content...)...)
}
