package provider

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Kind is the type of a ledger entry.
type Kind string

// The kinds of entries.
const (
	Called Kind = "call"   // a request to make an invoice has arrived
	Asked  Kind = "query"  // a client looked up an invoice number
	Made   Kind = "effect" // an invoice was made

	Refused   Kind = "refusal"     // a repeat was answered as [Invoice.OnRepeat] demands
	Scheduled Kind = "maintenance" // [Faults.Until] was set
	LoggedIn  Kind = "login"       // a token was issued
)

// Entry is a line of the ledger.
type Entry struct {
	Kind   Kind      `json:"kind"`
	Number string    `json:"number"`          // the business number of the invoice
	Key    string    `json:"key,omitempty"`   // the idempotency key, if any
	Fault  Fault     `json:"fault,omitempty"` // the injected fault
	ID     string    `json:"id,omitempty"`    // of the invoice that was made
	Body   string    `json:"body,omitempty"`  // hash of the request body
	Token  string    `json:"token,omitempty"` // see [Access]
	At     time.Time `json:"at"`

	// Waited is the time between the arrival of the request and At.
	Waited time.Duration `json:"waited,omitempty"`

	// Until is the end of a maintenance window.
	Until time.Time `json:"until,omitzero"`
}

func (e Entry) arrival() time.Time { return e.At.Add(-e.Waited) }

// Read returns the entries of a ledger. It ignores an incomplete last line,
// which means that the provider crashed before it responded.
func Read(path string) ([]Entry, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	defer f.Close() //nolint:errcheck // it was only read
	entries, _, err := scan(f)
	if err != nil {
		return nil, fmt.Errorf("read the ledger %s: %w", path, err)
	}
	return entries, nil
}

// scan returns the entries, and how many bytes they take.
func scan(r io.Reader) (entries []Entry, size int64, err error) {
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadBytes('\n')
		switch {
		case errors.Is(err, io.EOF): // ignore an incomplete last line
			return entries, size, nil
		case err != nil:
			return nil, 0, err
		}
		var e Entry
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, 0, fmt.Errorf("line %d: %w", len(entries)+1, err)
		}
		entries = append(entries, e)
		size += int64(len(line))
	}
}
