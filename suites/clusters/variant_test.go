package clusters_test

import (
	"testing"

	"github.com/semel-go/semel/inbox"
)

// variant is one way to set Semel up. Its name is that of the subtest.
type variant string

const (
	plain        variant = "Plain"
	batches      variant = "Batches"
	withCopies   variant = "Copies"
	viaInbox     variant = "ViaInbox"
	ledger       variant = "Ledger"
	twoOfEach    variant = "TwoOfEach"
	relayOnLog   variant = "RelayOnLog"
	onRabbitMQ   variant = "RabbitMQ"
	behindPooler variant = "PgBouncer"
	onNewest     variant = "PostgreSQL18"
)

var (
	allVariants      = []variant{plain, batches, withCopies, viaInbox, ledger, twoOfEach, relayOnLog, onRabbitMQ, behindPooler, onNewest}
	consumerVariants = []variant{plain, batches, withCopies, viaInbox, ledger, twoOfEach, onRabbitMQ, behindPooler, onNewest}
	relayVariants    = []variant{plain, twoOfEach, relayOnLog, onRabbitMQ, behindPooler, onNewest}
)

// eachVariant runs a situation once for each of the variants.
func eachVariant(t *testing.T, variants []variant, run func(*testing.T, setup)) {
	t.Helper()
	situation(t)
	for _, v := range variants {
		t.Run(string(v), func(t *testing.T) { run(t, v.setup(t)) })
	}
}

func (v variant) setup(t *testing.T) (s setup) {
	t.Helper()
	switch v {
	case plain:
	case batches:
		s.maxBatch = 10
	case withCopies:
		s.copies = true
	case viaInbox:
		s.configure = func(c *inbox.Config) { c.Ordering = inbox.ViaInbox }
	case ledger:
		s.ledger = true
	case twoOfEach:
		s.processes = 2
	case relayOnLog:
		s.followsLog = true
	case onRabbitMQ:
		s.transport = sharedRabbitMQ(t)
	case behindPooler:
		s.route = pgBouncer
	case onNewest:
		s.major = 18
	}
	return s
}
