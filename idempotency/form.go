package idempotency

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
)

// A request's fingerprint is a hash that includes its body. Outer middleware, such as a CSRF check, may
// already have consumed that body by parsing it as a form. [Keys.read] then calls describeForm, and the
// fingerprint covers the parsed fields and files instead.

// errConsumed fails a request whose body is gone. All such bodies would look the same, so
// another request with the same key would get the first one's response.
var errConsumed = errors.New("outer middleware has read the body: it must restore Request.Body")

// describeForm returns a text that stands for a consumed body, if outer middleware has parsed that
// body as a form. Stored fingerprints depend on this text, so its format never changes.
func describeForm(r *http.Request, limit int64) ([]byte, error) {
	fields, files := parsedForm(r)
	if len(fields)+len(files) == 0 {
		return nil, errConsumed
	}
	var text []byte
	var size int64 // a chunked request has no Content-Length, so its size is checked here
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		for _, value := range fields[name] {
			size += int64(len(name) + len(value))
			text = fmt.Appendf(text, "field %x %x\n", name, sha256.Sum256([]byte(value)))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, file := range files[name] {
			sum, err := hashFile(file)
			if err != nil {
				return nil, fmt.Errorf("read a file of the parsed form: %w", err)
			}
			size += file.Size
			text = fmt.Appendf(text, "file %x %x %x %x\n", name, file.Filename, file.Header.Get("Content-Type"), sum)
		}
	}
	if size > limit {
		return nil, bodyTooLarge(limit)
	}
	return text, nil
}

// parsedForm returns the fields and files that net/http has parsed from the body.
func parsedForm(r *http.Request) (fields map[string][]string, files map[string][]*multipart.FileHeader) {
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // an invalid type is no form
	switch {
	case mediaType == "application/x-www-form-urlencoded":
		return r.PostForm, nil
	case r.MultipartForm != nil:
		return r.MultipartForm.Value, r.MultipartForm.File
	}
	return nil, nil
}

func hashFile(header *multipart.FileHeader) ([]byte, error) {
	file, err := header.Open()
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hash.Sum(nil), errors.Join(err, file.Close())
}

// removeUploads removes the temporary files of the forms that the application has parsed from its copies
// of the request. net/http does that only for the original request.
func (req *request) removeUploads() {
	if req.original.MultipartForm != nil { // the copies share the files of outer middleware
		return
	}
	for _, r := range req.copies {
		if r.MultipartForm != nil {
			_ = r.MultipartForm.RemoveAll() // the server ignores this error too
		}
	}
}
