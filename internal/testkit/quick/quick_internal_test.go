package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFindPackages(t *testing.T) {
	t.Parallel()

	packages, err := findPackages(t.Context(), nil)

	require.NoError(t, err)
	require.Equal(t, promisePackage, packages[0])
	require.Subset(t, packages, []string{".", "./inbox", "./internal/jitter"})
	require.NotContains(t, packages, "./internal/testkit/overlay")

	_, err = findPackages(t.Context(), []string{module + "/internal/testkit/services/fakekafka"})
	require.ErrorContains(t, err, "no package with tests")
}

func TestReport(t *testing.T) {
	t.Parallel()

	const (
		passes = `{"Action":"run","Test":"TestA"} {"Action":"output","Test":"TestA","Output":"noise\n"} {"Action":"pass","Test":"TestA"}`
		fails  = `{"Action":"run","Test":"TestB"} {"Action":"output","Test":"TestB","Output":"two effects\n"} {"Action":"fail","Test":"TestB"}`
		skips  = `{"Action":"run","Test":"TestC"} {"Action":"run","Test":"TestC/Sub"}
			{"Action":"output","Test":"TestC/Sub","Output":"    c_test.go:9: SKIPPED, PROVES NOTHING: no broker\n"}
			{"Action":"skip","Test":"TestC/Sub"} {"Action":"pass","Test":"TestC"}`
		slow = `{"Action":"run","Test":"TestD"} {"Action":"output","Test":"TestD","Output":"a slow test\n"} {"Action":"skip","Test":"TestD"}`

		packagePasses, packageFails = `{"Action":"pass"}`, `{"Action":"fail"}`
	)
	asLines := strings.NewReplacer(`{"Action"`, `{"Package":"`+module+`/a","Action"`, "}\n", "}\n", "}", "}\n")
	tests := []struct {
		name, events, pattern string
		wantOutput, wantErr   string
	}{
		{name: "Passed", events: passes + skips + packagePasses, wantOutput: "SKIPPED 1: no broker\nPASSED: 1 tests."},
		{name: "Slow", events: passes + slow + packagePasses, wantOutput: "SKIPPED 1: marked as slow"},
		{name: "Failed", events: passes + fails + packageFails, wantOutput: "FAIL ./a\n=== TestB\ntwo effects\n", wantErr: "./a"},
		{name: "FailedOutsideTheTests", events: passes + `{"Action":"output","Output":"a leak\n"}` + packageFails, wantOutput: "a leak", wantErr: "./a"},
		{name: "NotCompiled", events: `{"Output":"undefined: x\n","Action":"build-output"}` + packageFails, wantOutput: "undefined: x", wantErr: "./a"},
		{name: "NoEvent", events: "a warning\n" + fails + packageFails, wantOutput: "a warning\n", wantErr: "./a"},
		{name: "AllSkipped", events: skips + packagePasses, wantErr: "make test-full"},
		{name: "OneAlternativeSkipped", events: passes + skips + packagePasses, pattern: "TestA|TestC", wantErr: "make test-full"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var out strings.Builder
			r := newReport(&out, 1)

			err := r.read(strings.NewReader(asLines.Replace(tt.events)))
			if err == nil {
				err = r.conclude(tt.pattern)
			}

			require.Contains(t, out.String(), tt.wantOutput)
			require.NotContains(t, out.String(), "noise")
			if tt.wantErr == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tt.wantErr)
			require.NotContains(t, out.String(), "PASSED")
		})
	}
}
