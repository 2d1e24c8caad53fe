package as2

import "fmt"

// Disposition is the outcome of a message as stated in an MDN (RFC 4130,
// section 7.4.3).
type Disposition string

// Processed means that the message arrived intact and is stored. An error means
// that it was rejected. A failure means that the requested MDN cannot be
// produced, which also rejects the message.
const (
	Processed            Disposition = "processed"
	AuthenticationFailed Disposition = "processed/error: authentication-failed"
	DecryptionFailed     Disposition = "processed/error: decryption-failed"
	IntegrityCheckFailed Disposition = "processed/error: integrity-check-failed"
	UnexpectedError      Disposition = "processed/error: unexpected-processing-error"
	UnsupportedFormat    Disposition = "failed/failure: unsupported format"
	UnsupportedMIC       Disposition = "failed/failure: unsupported MIC-algorithms"
)

// Refusal is an error that can be reported to the sender in an MDN.
type Refusal struct {
	Disposition Disposition

	// Text is the human-readable reason.
	Text string
}

func (r *Refusal) Error() string { return r.Text }

func refuse(d Disposition, format string, args ...any) *Refusal {
	return &Refusal{Disposition: d, Text: fmt.Sprintf(format, args...)}
}
