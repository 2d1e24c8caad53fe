package as2

import (
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"
)

// maxMessageID is the longest Message-ID (RFC 4130, section 5.3.3).
const maxMessageID = 998

// Request holds the parsed headers of an AS2 message.
type Request struct {
	// From and To are the AS2 names of sender and recipient, without quotes.
	From, To string

	// MessageID is unique per sender and recipient. It excludes the angle
	// brackets, which some senders omit.
	MessageID string

	// Original is the Message-ID as received. An MDN repeats it unchanged.
	Original string

	// NotifyTo is the value of Disposition-Notification-To. Any non-empty value
	// requests an MDN.
	NotifyTo string

	// MICAlgorithm is the requested MIC algorithm in the sender's spelling.
	MICAlgorithm string

	// MediaType is the media type of the body, in lower case and without parameters.
	MediaType string
}

// WantsMDN reports whether the sender asks for an MDN.
func (r *Request) WantsMDN() bool { return r.NotifyTo != "" }

// ParseRequest reads the headers of an AS2 message.
//
// With a [*Refusal], it also returns the request, so that the caller can send
// an MDN. With any other error the request is nil, and the caller should
// respond with an HTTP error.
func ParseRequest(h http.Header) (*Request, error) {
	r := &Request{
		NotifyTo:     strings.TrimSpace(h.Get("Disposition-Notification-To")),
		MICAlgorithm: DefaultMIC,
	}
	var err error
	r.From, err = readName(h, "AS2-From")
	if err != nil {
		return nil, err
	}
	r.To, err = readName(h, "AS2-To")
	if err != nil {
		return nil, err
	}
	if err := r.readMessageID(h); err != nil {
		return nil, fmt.Errorf("read header Message-ID: %w: resends and receipts need a valid Message-ID", err)
	}
	if h.Get("Receipt-Delivery-Option") != "" {
		return nil, errors.New("asynchronous MDNs are not supported: remove the Receipt-Delivery-Option header")
	}
	if err := r.readContent(h); err != nil {
		return r, err
	}
	return r, r.readOptions(strings.Join(h.Values("Disposition-Notification-Options"), "; "))
}

func readName(h http.Header, header string) (string, error) {
	value, err := single(h, header)
	if err == nil {
		value, err = parseName(value)
	}
	if err != nil {
		return "", fmt.Errorf("read header %s: %w", header, err)
	}
	return value, nil
}

// single returns the value of a header. A repeated header is ambiguous, so it
// is an error.
func single(h http.Header, name string) (string, error) {
	switch values := h.Values(name); len(values) {
	case 0:
		return "", nil
	case 1:
		return values[0], nil
	default:
		return "", fmt.Errorf("it appears %d times", len(values))
	}
}

func (r *Request) readMessageID(h http.Header) error {
	value, err := single(h, "Message-Id")
	if err != nil {
		return err
	}
	value = strings.TrimSpace(value)
	id := value
	if strings.HasPrefix(id, "<") && strings.HasSuffix(id, ">") && len(id) > 1 {
		id = id[1 : len(id)-1]
	}
	switch {
	case strings.TrimSpace(id) == "":
		return errors.New("it is empty or missing")
	case len(id) > maxMessageID:
		return fmt.Errorf("it has %d characters, at most %d are allowed", len(id), maxMessageID)
	case strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c > '~' }):
		return errors.New("it must contain only printable ASCII characters")
	}
	r.MessageID, r.Original = id, value
	return nil
}

// readContent refuses encrypted, signed, compressed and encoded bodies.
func (r *Request) readContent(h http.Header) error {
	var err error
	r.MediaType, _, err = mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil {
		return refuse(UnexpectedError, "the Content-Type cannot be read: %v", err)
	}
	switch r.MediaType {
	case "application/pkcs7-mime", "application/x-pkcs7-mime":
		return refuse(DecryptionFailed, "messages that are encrypted or compressed (%s) are not supported", r.MediaType)
	case "multipart/signed":
		return refuse(AuthenticationFailed, "signed messages (%s) are not supported", r.MediaType)
	}
	switch encoding := strings.ToLower(h.Get("Content-Transfer-Encoding")); encoding {
	case "", "binary", "8bit", "7bit":
	default:
		return refuse(UnexpectedError, "the Content-Transfer-Encoding is %q: over HTTP it must be binary (RFC 4130, section 5.2.1)", encoding)
	}
	if encoding := h.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "identity") {
		return refuse(UnexpectedError, "the Content-Encoding is %q: send the body unencoded", encoding)
	}
	return nil
}
