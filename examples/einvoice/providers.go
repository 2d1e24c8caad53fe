package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/semel-go/semel/internal/testkit/provider"
)

// chances returns the probability of each provider fault. All but the last two
// create the document without confirming it.
func chances() map[provider.Fault]float64 {
	return map[provider.Fault]float64{
		provider.Silent: 0.04, provider.Late: 0.03, provider.ResetAfter: 0.04, provider.ErrorAfter: 0.02, provider.Die: 0.01,
		provider.ResetBefore: 0.02, provider.Unavailable: 0.02,
	}
}

// lateBy delays late work beyond the client's timeout. A query right after the
// timeout would not find the document yet.
const lateBy = callTimeout + callGrace/2

// tokenUses is the number of requests after which a provider revokes a token.
const tokenUses = 50

// providers simulates the external providers. Each is a process with its own
// ledger file.
type providers struct {
	folder string
	// keepers holds the keeper of each provider's process, by the provider's name.
	keepers  map[string]*provider.Keeper
	accounts []account
}

// runProvider is the entry point of a provider process.
func runProvider(args []string) error {
	signal.Ignore(os.Interrupt) // Ctrl-C is for the parent
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return provider.Main(ctx, args, os.Stdin, os.Stdout, os.Stderr)
}

// startProviders starts the providers that variant selects.
func startProviders(variant string) (p *providers, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	var chance []string
	for fault, probability := range chances() {
		chance = append(chance, fmt.Sprintf("%s=%g", fault, probability))
	}
	p = &providers{keepers: make(map[string]*provider.Keeper)}
	p.folder, err = os.MkdirTemp("", "semel-einvoice-")
	if err != nil {
		return nil, err
	}
	for i, a := range []account{{Name: variantQuery}, {Name: variantKeys, Keys: true}} {
		if variant != variantBoth && variant != a.Name {
			continue
		}
		keeper, err := provider.Keep(func(addr string) *exec.Cmd {
			return exec.Command(program, providerRole, "-attended", "-addr", addr, "-ledger", p.ledger(a.Name),
				"-chance", strings.Join(chance, ","), "-late-by", lateBy.String(), "-seed", fmt.Sprint(3+i),
				"-max-rate", fmt.Sprint(maxRate), "-token-uses", fmt.Sprint(tokenUses))
		})
		if err != nil {
			p.close()
			return nil, err
		}
		a.URL, a.TokenURL = keeper.URL()+"/invoices", keeper.URL()+"/token"
		if a.Keys {
			a.URL = keeper.URL() + "/keyed/invoices"
		}
		p.keepers[a.Name], p.accounts = keeper, append(p.accounts, a)
	}
	return p, nil
}

// ledger returns the path of a provider's ledger file.
func (p *providers) ledger(name string) string { return filepath.Join(p.folder, name+".jsonl") }

// entries returns the recorded requests and effects of each provider.
func (p *providers) entries() (map[string][]provider.Entry, error) {
	all := make(map[string][]provider.Entry)
	for _, a := range p.accounts {
		entries, err := provider.Read(p.ledger(a.Name))
		if err != nil {
			return nil, err
		}
		all[a.Name] = entries
	}
	return all, nil
}

// maintain begins the maintenance of all providers.
func (p *providers) maintain(ctx context.Context, d time.Duration) error {
	var errs []error
	for _, keeper := range p.keepers {
		errs = append(errs, keeper.SetFaults(ctx, provider.Faults{Chance: chances(), LateBy: lateBy, Until: time.Now().Add(d)}))
	}
	return errors.Join(errs...)
}

// stop shuts down the providers after their work in progress.
func (p *providers) stop() {
	for _, keeper := range p.keepers {
		keeper.Close()
	}
}

// close ends the providers and removes their files.
func (p *providers) close() {
	p.stop()
	_ = os.RemoveAll(p.folder)
}
