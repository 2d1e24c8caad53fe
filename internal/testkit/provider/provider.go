package provider

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Config configures a [Provider].
type Config struct {
	// Faults are the initial faults.
	Faults Faults

	// Access has the login and the rate limit.
	Access Access

	// KeyTTL is how long an idempotency key is remembered. Defaults to 24 h.
	KeyTTL time.Duration

	// MaxWait is the maximum time between the arrival of a call and its work.
	// After that, the call is rejected with status 503. This bound makes a
	// negative lookup reliable, even on a machine that stalls. Defaults to a
	// minute.
	MaxWait time.Duration

	// Seed seeds the random faults. It is combined with the ledger's length, so
	// a restarted provider draws different faults.
	Seed uint64

	// Die ends the process. Defaults to SIGKILL.
	Die func()
}

// Invoice is the body of a request.
type Invoice struct {
	Number    string `json:"number"`               // the client's own number
	TaxNumber string `json:"tax_number,omitempty"` // of the customer
	Amount    int    `json:"amount"`

	// OnRepeat is one of [RepeatFaults], for a call with a key. Empty: a repeat gets the receipt.
	OnRepeat Fault `json:"on_repeat,omitempty"`
}

// Receipt identifies a created invoice.
type Receipt struct {
	ID     string `json:"id"`
	Number string `json:"number"`
}

// Counts holds the totals of a provider's requests and effects.
type Counts struct {
	Calls   int           `json:"calls"`   // to make an invoice
	Effects int           `json:"effects"` // invoices made
	Queries int           `json:"queries"`
	Faults  map[Fault]int `json:"faults"`
}

// Provider is the simulator's HTTP handler. It is safe for concurrent use.
type Provider struct {
	mux     *http.ServeMux
	keyTTL  time.Duration
	maxWait time.Duration
	kill    func()
	late    sync.WaitGroup // work that may outlive its client

	mu        sync.Mutex // guards the fields below, and writes to the ledger
	ledger    ledger
	faults    Faults
	admission admission
	random    *rand.Rand
	counts    Counts
	drawn     int                  // number of fault draws for calls
	invoices  map[string][]Receipt // by number
	keys      map[string]keyed
}

// keyed is the state of an idempotency key.
type keyed struct {
	body    string // hash
	receipt Receipt
	at      time.Time
	running bool // no result yet
}

// New returns a provider with the state of the ledger at path.
func New(path string, c Config) (*Provider, error) {
	if err := c.Faults.validate(); err != nil {
		return nil, err
	}
	if c.KeyTTL == 0 {
		c.KeyTTL = 24 * time.Hour
	}
	if c.MaxWait == 0 {
		c.MaxWait = time.Minute
	}
	if c.Die == nil {
		c.Die = killSelf
	}
	ledger, entries, err := openLedger(path)
	if err != nil {
		return nil, err
	}
	p := &Provider{
		keyTTL: c.KeyTTL, maxWait: c.MaxWait, kill: c.Die, ledger: ledger, faults: c.Faults,
		random:    rand.New(rand.NewPCG(c.Seed, uint64(len(entries)))),
		admission: admission{Access: c.Access, uses: map[string]int{}},
		counts:    Counts{Faults: map[Fault]int{}},
		invoices:  map[string][]Receipt{}, keys: map[string]keyed{},
	}
	for _, e := range entries {
		p.apply(e)
	}
	p.faults.Script = p.faults.Script[min(p.drawn, len(p.faults.Script)):]
	p.mux = p.routes()
	return p, nil
}

func killSelf() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// ServeHTTP implements [http.Handler].
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.mux.ServeHTTP(w, r) }

// Close waits for late work and closes the ledger.
func (p *Provider) Close() error {
	p.late.Wait()
	return p.ledger.file.Close()
}

// Counts returns the current totals.
func (p *Provider) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.counts
	c.Faults = maps.Clone(c.Faults)
	return c
}

// Faults returns the current fault configuration.
func (p *Provider) Faults() Faults {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.faults
}

// SetFaults replaces the faults until this process exits. The maintenance
// window is recorded, and survives a restart.
func (p *Provider) SetFaults(f Faults) error {
	if err := f.validate(); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = f
	return p.record(Entry{Kind: Scheduled, At: time.Now(), Until: f.Until})
}

// arrive records a request and chooses its fault.
func (p *Provider) arrive(kind Kind, number, key, secret string, arrived time.Time) (Fault, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := Entry{Kind: kind, Number: number, Key: key, Token: p.admission.tokenOf(secret), At: time.Now(), Waited: time.Since(arrived)}
	switch refusal := p.admission.refusal(e); {
	case refusal != "":
		e.Fault = refusal
	case p.faults.Secret != "" && secret != "Bearer "+p.faults.Secret:
		e.Fault = Unauthorized
	case time.Now().Before(p.faults.Until):
		e.Fault = Maintenance
	case kind == Called:
		e.Fault = p.faults.next(p.random)
	default:
		e.Fault = p.faults.draw(p.random, []Fault{ResetBefore, Unavailable})
	}
	return e.Fault, p.record(e)
}

// Errors of begin.
var (
	errInProgress = errors.New("a call under this key is still running")
	errOtherBody  = errors.New("this key was used with a different body")
)

var errTooLate = errors.New("the call expired before its work began")

// begin reserves a key for a call, or returns the key's stored receipt.
func (p *Provider) begin(key, body string, onRepeat Fault) (known Receipt, found bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ttl := p.keyTTL
	if onRepeat == ForgetKey {
		ttl = ShortKeyTTL
	}
	k, ok := p.keys[key]
	switch {
	case !ok, !k.running && time.Since(k.at) > ttl:
		p.keys[key] = keyed{body: body, running: true}
		return known, false, nil
	case k.body != body:
		return known, false, errOtherBody
	case k.running:
		return known, false, errInProgress
	default:
		return k.receipt, true, nil
	}
}

// work creates an invoice and records its key, if any.
func (p *Provider) work(number, key, body string, arrived time.Time) (receipt Receipt, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	waited := now.Sub(arrived)
	if waited <= p.maxWait {
		receipt = Receipt{ID: fmt.Sprintf("inv_%06d", p.counts.Effects+1), Number: number}
		err = p.record(Entry{Kind: Made, Number: number, Key: key, ID: receipt.ID, Body: body, At: now, Waited: waited})
	} else {
		err = errTooLate
	}
	if err != nil {
		delete(p.keys, key)
	}
	return receipt, err
}

func (p *Provider) receiptsFor(number string) []Receipt {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.invoices[number])
}

// record writes an entry and applies it.
func (p *Provider) record(e Entry) error {
	err := p.ledger.write(e)
	if err == nil {
		p.apply(e)
	}
	return err
}

// apply updates the in-memory state with an entry.
func (p *Provider) apply(e Entry) {
	p.admission.apply(e)
	if e.Fault != "" {
		p.counts.Faults[e.Fault]++
	}
	switch e.Kind {
	case Called:
		p.counts.Calls++
		if e.Fault != Maintenance && e.Fault != Unauthorized && e.Fault != RateLimited {
			p.drawn++
		}
	case Scheduled:
		p.faults.Until = e.Until
	case Asked:
		p.counts.Queries++
	case Made:
		p.counts.Effects++
		receipt := Receipt{ID: e.ID, Number: e.Number}
		p.invoices[e.Number] = append(p.invoices[e.Number], receipt)
		if e.Key != "" {
			p.keys[e.Key] = keyed{body: e.Body, receipt: receipt, at: e.At}
		}
	}
}

func hashOf(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}
