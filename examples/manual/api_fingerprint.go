package manual

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode"
)

// Fingerprint is a value for idempotency.Config.Fingerprint. It ignores the boundary of an
// upload, and the spaces and the order of fields in JSON. After an error, only equal bodies match.
func Fingerprint(r *http.Request) ([]byte, error) {
	switch mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); {
	case mediaType == "multipart/form-data":
		return uploadFingerprint(r)
	case mediaType == "application/json", strings.HasSuffix(mediaType, "+json"):
		return jsonFingerprint(r)
	}
	return nil, errors.New("the body is neither JSON nor an upload")
}

func jsonFingerprint(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if !json.Valid(body) { // also limits the depth of readJSON
		return nil, errors.New("the body is not one JSON value")
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber() // as float64, two large ids could be equal
	value, err := readJSON(decoder)
	if err != nil {
		return nil, err
	}
	sorted, err := json.Marshal(value)
	if bytes.ContainsRune(sorted, unicode.ReplacementChar) { // the decoder puts it for any invalid character
		return nil, errors.New("the body may be invalid Unicode")
	}
	return sorted, err
}

// readJSON reads one value. Unlike Decode, it keeps all fields of one name in their order, whatever
// their case. Each of them can change the struct into which a handler decodes.
func readJSON(decoder *json.Decoder) (any, error) {
	token, err := decoder.Token()
	if token != json.Delim('{') && token != json.Delim('[') {
		return token, err
	}
	items := []any{}
	for decoder.More() {
		item, err := readJSON(decoder)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	end, err := decoder.Token()
	if end != json.Delim('}') {
		return items, err
	}
	fields := map[string][]any{}
	for field := range slices.Chunk(items, 2) { // a name and its value
		name := strings.ToUpper(strings.ToLower(fmt.Sprint(field[0]))) // one step would miss some letters
		fields[name] = append(fields[name], field...)
	}
	return fields, nil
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
