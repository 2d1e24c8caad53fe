package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/internal/testkit/services"
)

// proof is a test that must fail with a mutant and pass without.
type proof struct {
	pkg   string
	test  string   // TestName or TestName/Subtest
	flags []string // of the test package

	// buildsChildren means that the test gets the flag -mutant, and builds its child
	// processes with that mutant. Otherwise the test itself is built with the mutant.
	buildsChildren bool

	// shows, if set, must match the output, which confirms that the test failed
	// for the right reason.
	shows string
}

// tries is the maximum number of runs to catch a mutant. Kill timing and races
// are random, so one run may miss it.
const tries = 8

// unit is a test that is built with the mutant.
func unit(pkg, test string) proof { return proof{pkg: pkg, test: test} }

// progress plays the fixed seeds of a checker of progress, which must find that promise broken.
func progress(checker, promise string) proof {
	return proof{pkg: "./suites/inboxmodel", test: "TestMixed_Progress/" + checker, shows: "PROMISE BROKEN: " + promise}
}

// chaos kills consumers that are built with the mutant; afterwards counter must
// not be 0.
func chaos(broker, point string, kills int, counter string) proof {
	return proof{
		pkg: "./suites/chaos", test: "TestChaos", buildsChildren: true,
		flags: []string{"-broker=" + broker, "-point=" + point, "-kills=" + strconv.Itoa(kills)},
		shows: `(?m)CHAOS kills=.* ` + counter + `=[1-9]`,
	}
}

// relays kills relays that are built with the mutant; afterwards counter must not
// be 0.
func relays(point, counter string) proof {
	return proof{
		pkg: "./suites/chaos", test: "TestChaos_Relays", buildsChildren: true,
		flags: []string{"-point=" + point},
		shows: `(?m)CHAOS broker=.* ` + counter + `=[1-9]`,
	}
}

// clients kills provider clients that are built with the mutant; afterwards counter
// must not be 0.
func clients(point string, kills int, counter string) proof {
	return proof{
		pkg: "./suites/chaos", test: "TestChaos_Calls", buildsChildren: true,
		flags: []string{"-point=" + point, "-kills=" + strconv.Itoa(kills)},
		shows: `(?m)CHAOS kills=.* ` + counter + `=[1-9]`,
	}
}

// typedClients is like [clients], for clients that use package provider.
func typedClients(point string, kills int, counter string) proof {
	p := clients(point, kills, counter)
	p.test = "TestChaos_TypedCalls"
	return p
}

// archives kills archiving purges that are built with the mutant. An event must
// then be lost.
func archives(point string) proof {
	return proof{
		pkg: "./suites/chaos", test: "TestChaos_Archive", buildsChildren: true,
		flags: []string{"-point=" + point},
		shows: `(?m)CHAOS kills=.* lost=[1-9]`,
	}
}

// String identifies the proof. Proofs with equal names share one run without a
// mutant.
func (p proof) String() string { return strings.Join(append([]string{p.pkg, p.test}, p.flags...), " ") }

// passes returns an error unless the proof passes without a mutant.
func (p proof) passes(ctx context.Context, b *builder) error {
	if out, err := p.run(ctx, b, mutant{}, nil); err != nil {
		return fmt.Errorf("%s fails without a mutant too: %w\n%s", p.test, err, out)
	}
	return nil
}

// catches returns an error unless the proof catches the mutant. A build error, a
// skip, or a failure for another reason does not count.
func (p proof) catches(ctx context.Context, b *builder, m mutant) error {
	builtWith, flags := m, []string(nil)
	if p.buildsChildren {
		builtWith, flags = mutant{}, []string{"-mutant=" + m.name}
	}
	var missed error
	for range tries {
		out, err := p.run(ctx, b, builtWith, flags)
		switch {
		case err == nil:
			missed = fmt.Errorf("%s passes with the mutant", p.test)
		case !p.endedWith("FAIL", out):
			return fmt.Errorf("%s did not run: %w\n%s", p.test, err, out)
		case p.shows != "" && !regexp.MustCompile(p.shows).MatchString(out):
			missed = fmt.Errorf("%s failed, but not with %s\n%s", p.test, p.shows, out)
		default:
			return nil
		}
	}
	return missed
}

// run runs the test with all services required, and checks that it was not
// skipped.
func (p proof) run(ctx context.Context, tests *builder, m mutant, flags []string) (out string, err error) {
	binary, err := tests.binary(ctx, p.pkg, m)
	if err != nil {
		return "", err
	}
	pattern := "^" + strings.ReplaceAll(p.test, "/", "$/^") + "$"
	args := []string{"-test.v", "-test.failfast", "-test.timeout=3m", "-test.run=" + pattern}
	cmd := exec.CommandContext(ctx, binary, slices.Concat(args, p.flags, flags)...)
	cmd.Dir = filepath.Join(tests.root, p.pkg)
	cmd.Env = append(cmd.Environ(), "SEMEL_SERVICES=required", services.TestsVariable+"=long")
	cmd.Env = append(cmd.Env, services.BatchVariable+"="+strconv.Itoa(max(services.MaxBatch(), 1))) // one size for each run
	var b bytes.Buffer
	cmd.Stdout, cmd.Stderr = &b, &b
	err = cmd.Run()
	if err == nil && !p.endedWith("PASS", b.String()) {
		err = fmt.Errorf("%s: there is no such test, or it was skipped", p.test)
	}
	return b.String(), err
}

// endedWith reports whether the verbose output of a run has the result PASS or FAIL for the test.
func (p proof) endedWith(result, out string) bool {
	return regexp.MustCompile(`(?m)^\s*--- ` + result + `: ` + regexp.QuoteMeta(p.test) + ` \(`).MatchString(out)
}
