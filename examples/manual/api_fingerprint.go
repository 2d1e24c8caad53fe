package manual

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// Fingerprint is a value for idempotency.Config.Fingerprint. It ignores the boundary of an
// upload, and the spaces and the order of fields in JSON.
func Fingerprint(r *http.Request) ([]byte, error) {
	if strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data") {
		return uploadFingerprint(r)
	}
	return jsonFingerprint(r)
}

func jsonFingerprint(r *http.Request) ([]byte, error) {
	decoder := json.NewDecoder(r.Body)
	decoder.UseNumber() // as float64, two large ids could be equal
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("the body continues after its JSON value")
	}
	return json.Marshal(value) // sorts the fields
}

func uploadFingerprint(r *http.Request) ([]byte, error) {
	parts, err := r.MultipartReader()
	if err != nil {
		return nil, err
	}
	var list []byte
	for {
		part, err := parts.NextPart()
		if err == io.EOF { // not errors.Is: a truncated upload wraps io.EOF
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		hash := sha256.New()
		if _, err := io.Copy(hash, part); err != nil {
			return nil, err
		}
		list = fmt.Appendf(list, "%+q %x\n", part.Header, hash.Sum(nil))
	}
}
