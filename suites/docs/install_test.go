package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	// unpublished makes each download of Semel fail at once, without a request to its address.
	unpublished = []string{"GONOPROXY=github.com/semel-go", "GOVCS=github.com/semel-go:off"}

	replacedModule = regexp.MustCompile(`-replace (\S+)=`)
)

// The README once began with go get, which fails while the module is not published.
// A reader who has only a clone must get the command, and must be able to build the program.
func TestInstall_ReadmeFromAClone(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	home := t.TempDir()
	shop := filepath.Join(home, "shop")
	runScript(t, home, blocks(section(t, read(t, "README.md"), "Your first program"), "sh")...)

	for _, program := range []string{readmeProgram(t), readmeProgramFor(t, "kafka")} {
		require.NoError(t, os.WriteFile(filepath.Join(shop, "main.go"), []byte(program), 0o600))
		runScript(t, shop, "go mod tidy", "go build .")
	}
	runScript(t, shop, "../bin/semel version")
}

// A reader copies the payment service with its test, and imports each further module.
// After the page's commands, the folder vendor has all packages.
func TestInstall_AllModulesFromAClone(t *testing.T) {
	t.Parallel()
	services.Long(t)

	page, shop := read(t, "docs/start/installing.md"), t.TempDir()
	require.NoError(t, os.CopyFS(shop, os.DirFS(filepath.Join(root, "examples/checkout"))))
	imports := []string{"package main"}
	for _, m := range replacedModule.FindAllStringSubmatch(page, -1) {
		imports = append(imports, `import _ "`+m[1]+`"`)
	}
	require.NoError(t, os.WriteFile(filepath.Join(shop, "imports.go"), []byte(strings.Join(imports, "\n")), 0o600))
	runScript(t, shop, "go mod init checkout")

	runScript(t, shop, blocks(page, "sh")...)

	runScript(t, shop, "go list -mod=vendor -deps -test .")
}

// runScript runs a page's commands in dir, and installs programs into its folder bin.
func runScript(t *testing.T, dir string, commands ...string) {
	t.Helper()
	cmd := command(t, "", "bash", "-exc", useCheckout(t, strings.Join(commands, "\n")))
	cmd.Dir = dir
	cmd.Env = slices.Concat(cmd.Env, unpublished, []string{"GOWORK=off", "GOBIN=" + filepath.Join(dir, "bin")})
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// useCheckout puts this checkout in the place of the reader's clone. A link would make Go compile it again.
// A new module also gets the checkout's checksums, so that it needs no checksum database for them.
func useCheckout(t *testing.T, text string) string {
	t.Helper()
	checkout, err := filepath.Abs(root)
	require.NoError(t, err)
	return strings.NewReplacer(
		"../semel", quote(checkout),
		"go mod init", "cp "+quote(checkout)+"/go.sum . && go mod init",
	).Replace(text)
}
