package provider

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"

	"github.com/semel-go/semel/handler"
)

// ErrNotOurs is returned for a response that belongs to another request. A
// duplicated response can be read as the response to the next request on its
// connection.
var ErrNotOurs = errors.New("provider response does not match the request")

// replayedError is an error status that the provider marked as a stored answer.
type replayedError struct{ status int }

func (e *replayedError) Error() string { return fmt.Sprintf("provider replayed status %d", e.status) }
func (*replayedError) Replayed() bool  { return true }

// Client calls a provider. Only a definite rejection is marked
// [handler.Permanent]. After any other error, the outcome of the call is
// unknown.
type Client struct {
	// URL is the provider's base URL.
	URL string

	// Keyed means that the provider supports idempotency keys. Otherwise no key
	// is sent, because net/http automatically retries a request with a key when
	// the connection breaks.
	Keyed bool

	// HTTP sends the requests.
	HTTP *http.Client

	// Heard, if set, is called after the provider has received a request and
	// before it responds.
	Heard func()
}

// Create creates an invoice and returns the raw receipt.
func (c *Client) Create(ctx context.Context, key string, invoice Invoice) ([]byte, error) {
	body, err := json.Marshal(invoice)
	if err != nil {
		return nil, handler.Permanent(err)
	}
	if c.Heard != nil {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(int, textproto.MIMEHeader) error {
			c.Heard()
			return nil
		}})
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.invoices(), bytes.NewReader(body))
	if err != nil {
		return nil, handler.Permanent(err)
	}
	if c.Keyed {
		req.Header.Set("Idempotency-Key", key)
	}
	if c.Heard != nil {
		req.Header.Set("Prefer", "processing")
	}
	var receipt Receipt
	answer, status, err := c.do(req, &receipt)
	switch {
	case err != nil:
		return nil, err
	case status == http.StatusUnprocessableEntity, status == http.StatusBadRequest:
		return nil, handler.Permanent(fmt.Errorf("provider rejected invoice %s with status %d", invoice.Number, status))
	case status != http.StatusCreated:
		return nil, fmt.Errorf("provider returned status %d", status)
	case receipt.Number != invoice.Number:
		return nil, ErrNotOurs
	}
	return answer, nil
}

// Find looks up an invoice by its number.
func (c *Client) Find(ctx context.Context, number string) (receipt []byte, found bool, err error) {
	query := url.Values{"number": {number}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.invoices()+"?"+query.Encode(), nil)
	if err != nil {
		return nil, false, err
	}
	var receipts []json.RawMessage
	_, status, err := c.do(req, &receipts)
	switch {
	case err != nil:
		return nil, false, err
	case status != http.StatusOK:
		return nil, false, fmt.Errorf("provider returned status %d", status)
	case len(receipts) == 0:
		return nil, false, nil
	}
	var first Receipt
	if err := json.Unmarshal(receipts[0], &first); err != nil || first.Number != number {
		return nil, false, ErrNotOurs
	}
	return receipts[0], true, nil
}

// LogIn fetches a new token.
func (c *Client) LogIn(ctx context.Context) (token Token, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL+"/token", nil)
	if err != nil {
		return token, err
	}
	_, status, err := c.do(req, &token)
	switch {
	case err != nil:
		return token, err
	case status != http.StatusOK:
		return token, fmt.Errorf("provider returned status %d", status)
	}
	return token, nil
}

func (c *Client) invoices() string {
	if c.Keyed {
		return c.URL + "/keyed/invoices"
	}
	return c.URL + "/invoices"
}

func (c *Client) do(req *http.Request, into any) (answer []byte, status int, err error) {
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Body.Close() //nolint:errcheck // it was only read
	answer, err = io.ReadAll(resp.Body)
	if resp.Header.Get(replayedHeader) == "true" {
		return nil, resp.StatusCode, &replayedError{resp.StatusCode}
	}
	if err == nil && resp.StatusCode < 300 && json.Unmarshal(answer, into) != nil {
		err = ErrNotOurs
	}
	return answer, resp.StatusCode, err
}
