package services

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/semel-go/semel/internal/testkit/quicklist"
	"github.com/semel-go/semel/internal/testkit/runpattern"
)

// Run is m.Run, except that a plain run leaves out the tests that are not quick. A package
// with such tests calls it in TestMain, directly or through testkit.VerifyTestMain:
//
//	func TestMain(m *testing.M) { os.Exit(services.Run(m)) }
//
// Unless DATABASE_URL is set, it also lowers -parallel to [quicklist.Parallel].
func Run(m interface{ Run() int }) int {
	defer StopServers()
	if IsGiven(PostgresVariable) || required() {
		return m.Run()
	}
	status, err := runOnOwnServers(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, "choose the tests:", err)
		return 1
	}
	return status
}

func runOnOwnServers(run func() int) (status int, err error) {
	flag.Parse() // a later Parse would overwrite the flags that are set here
	parallel, _ := strconv.Atoi(flagValue("test.parallel"))
	if err := flag.Set("test.parallel", strconv.Itoa(min(parallel, quicklist.Parallel))); err != nil {
		return 0, err
	}
	if !isPlain() {
		return run(), nil
	}
	pkg, err := findPackage()
	if err != nil {
		return 0, err
	}
	unlisted, err := pkg.unlistedTests()
	if err != nil {
		return 0, err
	}
	if len(unlisted) > 0 {
		skip := flagValue("test.skip") + "|^(" + strings.Join(unlisted, "|") + ")$"
		if err := flag.Set("test.skip", strings.TrimPrefix(skip, "|")); err != nil {
			return 0, err
		}
		fmt.Printf("NOT RUN: %d tests that %s does not list: name them with -run, or use 'make test-full PKG=%s'\n", len(unlisted), quicklist.Path, pkg.path)
	}
	status = run()
	return status, recordInputs(pkg.listFile)
}

// isPlain reports whether the contributor has left the choice of tests to the list. A pattern
// that matches every test, such as . or ^Test, is no choice.
func isPlain() bool {
	if IsGiven(PostgresVariable) || IsGiven(KafkaVariable) || IsGiven(RabbitMQVariable) || required() || All() {
		return false
	}
	matches, err := runpattern.TopLevel(flagValue("test.run"))
	return err == nil && matches("Test") // package testing reports an invalid pattern
}

// recordInputs tells Go's test cache what the choice of tests depended on. Package testing
// logs only the files and variables that are read during m.Run. So "go test" would repeat a
// cached "ok" after a failing test has joined the list.
func recordInputs(listFile string) error {
	path := flagValue("test.testlogfile")
	if path == "" || flagValue("test.list") != "" { // -list writes no log
		return nil
	}
	log, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	log = fmt.Appendln(log, "open", listFile)
	for _, name := range []string{PostgresVariable, KafkaVariable, RabbitMQVariable, AllVariable, requiredVariable, ciVariable} {
		log = fmt.Appendln(log, "getenv", name)
	}
	return os.WriteFile(path, log, 0o600)
}

// testedPackage is the package whose tests this process runs.
type testedPackage struct {
	path     string // such as ./inbox
	list     quicklist.List
	listFile string
}

func findPackage() (testedPackage, error) {
	root, path, err := locate()
	if err != nil {
		return testedPackage{}, err
	}
	file := filepath.Join(root, quicklist.Path)
	text, err := os.ReadFile(file)
	return testedPackage{path: path, list: quicklist.Parse(string(text)), listFile: file}, err
}

func requirePackage(tb testing.TB) testedPackage {
	tb.Helper()
	pkg, err := findPackage()
	if err != nil {
		tb.Fatalf("%v", err)
	}
	return pkg
}

func (p testedPackage) isListed() bool { return slices.Contains(p.list.Packages, p.path) }

// isSuite reports whether the package belongs only to "make test-suites".
func (p testedPackage) isSuite() bool { return !p.isListed() && !quicklist.IsShipped(p.path) }

// isQuick reports whether the list has a test, or the parent of a subtest.
func (p testedPackage) isQuick(name string) bool {
	test, _, _ := strings.Cut(name, "/")
	return p.list.Has(p.path, test)
}

// unlistedTests returns the tests that a plain run leaves out. A shipped package that the list
// lacks has none, so a new package cannot pass by running nothing.
func (p testedPackage) unlistedTests() ([]string, error) {
	if !p.isListed() && !p.isSuite() {
		return nil, nil
	}
	files, _ := filepath.Glob("[^._]*_test.go") // the pattern is valid
	tests, err := quicklist.TestsIn(".", files)
	if err != nil {
		return nil, err
	}
	if err := p.list.Check(p.path, tests); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(tests, p.isQuick), nil
}

// locate returns the root of the repository, and the working directory as a path such as ./inbox.
func locate() (root, path string, err error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", "", err
	}
	for root = dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, quicklist.Path)); err == nil {
			return root, "." + filepath.ToSlash(strings.TrimPrefix(dir, root)), nil
		}
	}
	return "", "", fmt.Errorf("%s is outside Semel's repository: run the tests in their package's folder, or set %s", dir, PostgresVariable)
}
