package campaign

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/semel-go/semel/internal/testkit/overlay"
)

// revision is an older version of the project, whose processes run beside the
// current ones. Its zero value stands for a campaign without an older version.
type revision struct {
	// binaries holds the path of each built program, by its current import path.
	binaries map[string]string

	// misreadsRepeats is true for a revision from before the provider's repeat faults,
	// such as release schema7. Its callers would fail on them, so the campaign leaves them out.
	misreadsRepeats bool

	// onlyPolls is true for a revision whose relays have no replication engine.
	onlyPolls bool
}

// buildRevision builds programs as they were at a git revision. If name is empty, it builds nothing.
func buildRevision(ctx context.Context, dir, name string, programs ...string) (revision, error) {
	if name == "" {
		return revision{}, nil
	}
	tree, err := checkOut(ctx, dir, name)
	if err != nil {
		return revision{}, fmt.Errorf("read revision %q from the git history: %w", name, err)
	}
	has := func(file string) bool {
		_, err := os.Stat(filepath.Join(tree, file))
		return err == nil
	}
	folder := "suites" // of the rigs, which earlier revisions have elsewhere
	for _, earlier := range []string{"internal/suite", "internal"} {
		if has(earlier + "/chaos") {
			folder = earlier
		}
	}
	r := revision{
		binaries:        map[string]string{},
		misreadsRepeats: folder == "internal" && !has("internal/provider/repeats.go"),
		onlyPolls:       !has("outbox/replication"),
	}
	for _, program := range programs {
		if r.binaries[program] != "" {
			continue
		}
		binary := filepath.Join(dir, "old-"+path.Base(program))
		source := filepath.Join(tree, folder, strings.TrimPrefix(program, overlay.Module+"/suites/"))
		if err := runTool(ctx, "go", "-C", source, "build", "-buildvcs=false", "-o", binary); err != nil {
			return revision{}, fmt.Errorf("build revision %q: %w", name, err)
		}
		r.binaries[program] = binary
	}
	return r, nil
}

// checkOut copies the files of a git revision into a new folder in dir, and returns that folder.
func checkOut(ctx context.Context, dir, name string) (tree string, err error) {
	root, err := goTool(ctx, "list", "-m", "-f", "{{.Dir}}", overlay.Module)
	if err != nil {
		return "", err
	}
	archive := filepath.Join(dir, "old.tar")
	err = runTool(ctx, "git", "-C", strings.TrimSpace(root), "archive", "--prefix=old/", "-o", archive, "--end-of-options", name)
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, "old"), runTool(ctx, "tar", "-xf", archive, "-C", dir)
}

// runTool runs a program outside the Go workspace, which does not contain the old tree.
func runTool(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}
