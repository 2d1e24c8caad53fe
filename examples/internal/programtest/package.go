package programtest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/database"
	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Package holds the binaries and the database that an example's tests share.
// The zero value is ready to use and safe for concurrent use.
type Package struct {
	mu sync.Mutex // guards the fields below; held during builds and server startup
	// dir outlives the test that creates it, because the other tests share it.
	dir    string
	server *database.Server
}

// Main is the TestMain of an example. It removes the binaries and stops the database
// after the tests.
func (p *Package) Main(m *testing.M) {
	status := services.Run(m)
	if p.server != nil {
		p.server.Close()
	}
	_ = os.RemoveAll(p.dir)
	os.Exit(status)
}

// Build builds the program in the working directory, once for each mutant. An empty
// mutant builds the unchanged code.
func (p *Package) Build(t *testing.T, mutant string) (binary string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dir == "" {
		dir, err := os.MkdirTemp("", "semel-example-test-")
		require.NoError(t, err)
		p.dir = dir
	}
	binary = filepath.Join(p.dir, "program-"+mutant)
	if _, err := os.Stat(binary); errors.Is(err, os.ErrNotExist) {
		flag, err := overlay.Flag(t.Context(), mutant, p.dir)
		require.NoError(t, err)
		out, err := exec.Command("go", "build", flag, "-o", binary, ".").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return binary
}
