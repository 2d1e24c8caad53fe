//go:build linux

package main

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/as2"
	"github.com/semel-go/semel/examples/internal/programtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func resultLine(t *testing.T, output string) map[string]int {
	t.Helper()
	return programtest.Result(t, output, "posts", "messages", "mdn", "events", "transformed", "archived", "lost", "doubled")
}

// Processes die at each kill point and partners resend. Nothing is lost or
// doubled. An MDN without its message would count as lost.
func TestEdihub(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, ""))

	output, status := p.End(t)

	require.Equal(t, 0, status)
	require.Equal(t, map[string]int{
		"posts": 225, "messages": 153, "mdn": 153, "events": 153, "transformed": 150, "archived": 153, "lost": 0, "doubled": 0,
	}, resultLine(t, output))
	for _, k := range kills {
		require.Contains(t, output, k.process+" killed with SIGKILL while "+k.state)
	}
	for _, line := range []string{
		`\n +[1-9]\d*  retries after a failed request`,
		`the claim-check store is unavailable`,
		`\n +19  refused, each with a reason`,
		`\n +53  answered with the MDN that the partner had already, byte for byte`,
		`\n +3  dead letters for invalid messages`,
		`\n +1  dead letters for a reused Message-ID`,
		`segment 21 \(UNT\), element 1, byte \d+: declares 21 segments, found 20`,
		`segment 11 \(QTY\), element 1, byte 300: "A90101" is not a number`,
		`a message of type "ORDERS" is not an invoice`,
		`segment 2 \(UNZ\), byte 41: there is no message`,
		`a second interchange begins`,
		`unknown partner`,
		`asynchronous MDNs are not supported`,
		`read header Message-ID: it is empty or missing`,
	} {
		require.Regexp(t, line, output)
	}
	p.LeavesNothing(t)
}

// RESULT must report duplicates when the claim is disabled.
func TestEdihub_ReportsDuplicates(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, "no-claim"), "-rate", "100")

	output, status := p.End(t)

	require.Equal(t, 1, status)
	n := resultLine(t, output)
	require.Positive(t, n["doubled"])
	require.Greater(t, n["events"], n["messages"])
}

var listening = regexp.MustCompile(`curl -s (http://\S+/as2)`)

// Posting a Message-ID twice with curl yields one event and two identical MDNs,
// including headers.
func TestEdihub_Curl(t *testing.T) {
	t.Parallel()
	services.Long(t)
	curl, err := exec.LookPath("curl")
	if err != nil {
		services.Missing(t, "there is no curl on the PATH: install it")
	}
	p := programtest.Start(t, program.Build(t, ""), "-listen", "127.0.0.1:0", "-rate", "100")
	url := listening.FindStringSubmatch(p.Until(t, "curl -s http"))[1]
	dir := t.TempDir()
	post := func(name string) []byte {
		file := filepath.Join(dir, name)
		out, err := exec.Command(curl, "-sS", "-i", url, "-o", file,
			"-H", "AS2-From: ACME", "-H", `AS2-To: "SEMEL HUB"`, "-H", "Message-ID: <mine-1@example.com>", "-H", "Disposition-Notification-To: me",
			"-H", "Content-Type: application/edifact", "--data-binary", "@invoic.edi").CombinedOutput()
		require.NoError(t, err, "%s", out)
		mdn, err := os.ReadFile(file)
		require.NoError(t, err)
		return mdn
	}

	first, second := post("mdn.1"), post("mdn.2")

	out, err := exec.Command("cmp", filepath.Join(dir, "mdn.1"), filepath.Join(dir, "mdn.2")).CombinedOutput()
	require.NoError(t, err, "%s\n%s\n%s", out, first, second)
	_, message, ok := bytes.Cut(first, []byte("\r\n")) // the status line
	require.True(t, ok)
	requireMDN(t, message, "<mine-1@example.com>")

	require.NoError(t, p.Cmd.Process.Signal(syscall.SIGINT))
	output, status := p.End(t)
	require.Equal(t, 0, status)
	n := resultLine(t, output)
	require.Equal(t, []int{154, 154, 154, 151, 0, 0}, []int{n["messages"], n["events"], n["archived"], n["transformed"], n["lost"], n["doubled"]})
	p.LeavesNothing(t)
}

// requireMDN checks a response with the standard library's parsers.
func requireMDN(t *testing.T, answer []byte, id string) {
	t.Helper()
	msg, err := mail.ReadMessage(bytes.NewReader(answer))
	require.NoError(t, err)
	require.Equal(t, `"SEMEL HUB"`, msg.Header.Get("AS2-From"))
	_, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	require.NoError(t, err)
	parts := multipart.NewReader(msg.Body, params["boundary"])
	_, err = parts.NextPart()
	require.NoError(t, err)
	part, err := parts.NextPart()
	require.NoError(t, err)
	require.Equal(t, "message/disposition-notification", part.Header.Get("Content-Type"))
	var text strings.Builder
	_, err = io.Copy(&text, part)
	require.NoError(t, err)
	require.Contains(t, text.String(), "\r\nOriginal-Message-ID: "+id+"\r\n")
	require.Contains(t, text.String(), "\r\nDisposition: automatic-action/MDN-sent-automatically; processed\r\n")
	require.Contains(t, text.String(), "\r\nReceived-Content-MIC: "+as2.MIC("sha-256", []byte(invoic))+"\r\n")
}

func TestEdihub_Refuses(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"-n is 10":              {"-n", "10"},
		"serve -listen invalid": {"-listen", "invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""), args...)

			_, status := p.End(t)

			require.NotZero(t, status)
			require.Contains(t, p.ErrOut.String(), name)
			p.LeavesNothing(t)
		})
	}
}

// No child process outlives the program, however it exits.
func TestEdihub_LeavesNothing(t *testing.T) {
	t.Parallel()
	services.Long(t)
	for name, signal := range map[string]syscall.Signal{"Killed": syscall.SIGKILL, "CtrlC": syscall.SIGINT} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, "env", "TMPDIR="+t.TempDir(), program.Build(t, "")) // a killed program cannot remove its stores
			p.Until(t, "killed with SIGKILL")
			p.RunsDatabase(t)

			require.NoError(t, p.Cmd.Process.Signal(signal))

			_, status := p.End(t)
			require.NotZero(t, status)
			if signal != syscall.SIGKILL {
				require.Contains(t, p.ErrOut.String(), ": interrupted (")
			}
			p.LeavesNothing(t)
		})
	}
}
