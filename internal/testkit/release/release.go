// Package release builds programs against the last release of Semel, for the tests that
// run old processes beside new ones. It takes the release's files from the git history.
//
// By convention, the name of such a test begins with TestUpgrade_.
package release

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Commit is the git commit of a release.
type Commit string

// Last is the last release. A rolling deploy is supported from no other.
const Last Commit = "43819f19f9be7adec0daaee7f524f13fd37a8d36"

// Build compiles the Go file source against the release, and returns the program's path.
// It is safe for concurrent use.
//
// It marks the test as slow. If the history lacks the release, it skips the test, but fails it in CI.
func (c Commit) Build(tb testing.TB, source string) string {
	tb.Helper()
	return c.BuildIn(tb, ".", source)
}

// BuildIn is [Commit.Build] for another module of the release, such as transports/sqs.
func (c Commit) BuildIn(tb testing.TB, module, source string) string {
	tb.Helper()
	services.Slow(tb)
	root, err := services.Root()
	require.NoError(tb, err)
	if err := run(tb.Context(), root, "git", "cat-file", "-e", string(c)+"^{commit}"); err != nil {
		tb.Log(err)
		services.Unsuitable(tb, fmt.Sprintf("the git history lacks the release %.8s: use a full clone, or run 'git fetch --unshallow'", c))
	}
	tree, err := c.unpack(tb.Context(), root)
	require.NoError(tb, err)

	// Go's build cache does not join concurrent builds, so each test would compile the release and
	// its dependencies. A file lock also works between packages.
	lock, err := os.Open(filepath.Dir(tree))
	require.NoError(tb, err)
	defer func() { _ = lock.Close() }()
	require.NoError(tb, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	return build(tb, filepath.Join(tree, module), source)
}

// BuildCurrent compiles source, a Go file or a folder, in its own module of the working tree. It returns
// the program's path.
func BuildCurrent(tb testing.TB, source string) string {
	tb.Helper()
	return build(tb, filepath.Dir(source), source)
}

// unpack returns the folder with the release's files. The folder stays for later tests.
func (c Commit) unpack(ctx context.Context, root string) (string, error) {
	releases := filepath.Join(root, ".services", "releases")
	tree := filepath.Join(releases, string(c))
	if exists(tree) {
		return tree, nil
	}
	if err := os.MkdirAll(releases, 0o755); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(releases, "unpack-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(work) }()
	archive := filepath.Join(work, "tree.tar")
	if err := run(ctx, root, "git", "archive", "--prefix=tree/", "-o", archive, string(c)); err != nil {
		return "", err
	}
	if err := run(ctx, work, "tar", "-xf", archive); err != nil {
		return "", err
	}
	// The rename fails if another test has unpacked the same release meanwhile.
	if err := os.Rename(filepath.Join(work, "tree"), tree); err != nil && !exists(tree) {
		return "", err
	}
	return tree, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func build(tb testing.TB, tree, source string) string {
	tb.Helper()
	source, err := filepath.Abs(source)
	require.NoError(tb, err)
	binary := filepath.Join(tb.TempDir(), "program")
	require.NoError(tb, run(tb.Context(), tree, "go", "build", "-o", binary, source))
	return binary
}

// run runs a program outside the Go workspace, so that the go.mod of dir decides.
func run(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}
