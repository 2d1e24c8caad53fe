package main_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// terminal is a pseudo-terminal in which a program runs.
type terminal struct {
	cmd      *exec.Cmd
	keyboard io.Writer
	output   testkit.Log

	// drained is closed when output is complete.
	drained chan struct{}
}

func ioctl(t *testing.T, f *os.File, request uintptr, argument unsafe.Pointer) {
	t.Helper()
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(argument))
	require.Zero(t, errno)
}

func startInTerminal(t *testing.T, cmd *exec.Cmd, columns uint16) *terminal {
	t.Helper()
	outer, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	var locked, number uint32
	ioctl(t, outer, syscall.TIOCSPTLCK, unsafe.Pointer(&locked))
	ioctl(t, outer, syscall.TIOCGPTN, unsafe.Pointer(&number))
	ioctl(t, outer, syscall.TIOCSWINSZ, unsafe.Pointer(&[4]uint16{24, columns}))
	inner, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = inner, inner, inner
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	require.NoError(t, inner.Close())
	term := &terminal{cmd: cmd, keyboard: outer, drained: make(chan struct{})}
	go func() {
		defer close(term.drained)
		_, _ = io.Copy(&term.output, outer) // it fails when the program has exited
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		term.wait()
		require.NoError(t, outer.Close())
	})
	return term
}

func semelInTerminal(t *testing.T, db *pgtest.DB, kind string, columns uint16, args ...string) *terminal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	t.Cleanup(cancel)
	cmd := program(ctx, db.URL, append(args, "-schema", db.Schema)...)
	cmd.Env = append(cmd.Env, "TERM="+kind)
	return startInTerminal(t, cmd, columns)
}

func (term *terminal) press(t *testing.T, keys string) {
	t.Helper()
	_, err := io.WriteString(term.keyboard, keys)
	require.NoError(t, err)
}

func (term *terminal) await(t *testing.T, text string) {
	t.Helper()
	testkit.Await(t, "the terminal shows "+text, func() bool { return strings.Contains(term.output.String(), text) })
}

func (term *terminal) wait() (code int) {
	_ = term.cmd.Wait()
	<-term.drained
	return term.cmd.ProcessState.ExitCode()
}

var (
	frame      = regexp.MustCompile("\x1b\\[\\?7l(.*?)\x1b\\[\\?7h")
	erasedText = regexp.MustCompile("(?m)^.*\r\x1b\\[K")
)

// frames returns each state of the progress line.
func (term *terminal) frames() (texts []string) {
	for _, match := range frame.FindAllStringSubmatch(term.output.String(), -1) {
		texts = append(texts, match[1])
	}
	return texts
}

// screen returns the text that remains visible.
func (term *terminal) screen() string {
	return erasedText.ReplaceAllString(strings.ReplaceAll(term.output.String(), "\r\n", "\n"), "")
}

// withOldRows returns a database with three ids to import, and with rows to purge.
func withOldRows(t *testing.T) *pgtest.DB {
	t.Helper()
	db := oldTable(t, "text", `VALUES ('a'), ('b'), ('c')`)
	events(t, db)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
		VALUES (consumer_id('billing'), message_id('old'), 1, now() - interval '30 days')`)
	require.NoError(t, err)
	return db
}

func TestProgress_InTerminal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const full = "100% [####################] "
	db, dir := withOldRows(t), t.TempDir()
	requireFrames := func(args []string, report string, frames ...string) {
		t.Helper()
		term := semelInTerminal(t, db, "xterm", 80, args...)
		require.Zero(t, term.wait(), term.output.String())
		require.Subset(t, term.frames(), frames)
		require.Regexp(t, report, term.screen())
		require.NotContains(t, term.screen(), "\x1b")
	}

	requireFrames(importArgs(db, "-yes", "-batch", "1"), "^3 rows read\n3 imported\n",
		"reading the table, total unknown", "1 rows read, total unknown", full+"3 of 3 ids done")
	requireFrames(strings.Fields("inbox purge -older 14d -yes"), "^will delete .*\n1 deleted\n$", full+"1 records deleted")
	requireFrames(strings.Fields("dlq purge -older 14d -yes"), "\n0 deleted\n0 redacted\n$", "0 dead letters purged, total unknown")
	requireFrames(strings.Fields("audit purge -older 14d -yes"), "\n0 deleted\n$", "deleting audit records, total unknown")
	requireFrames(append(strings.Fields("outbox purge -older 1h -batch 2 -yes -archive"), dir), "\n3 deleted\n$", full+"2 events archived") // the last, smaller file follows the scan
	requireFrames(append([]string{"outbox", "restore"}, archiveOf(t, dir)...), "^(.* restored, 0 already present\n){2}$",
		full+"2 of 2 files verified", "  0% [....................] 0 of 2 files restored", full+"2 of 2 files restored")
}

func TestProgress_NoBar(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withOldRows(t)
	for kind, args := range map[string][]string{"dumb": importArgs(db), "xterm": importArgs(db, "-json")} {
		piped := semel(t, db.URL, args...)
		require.Equal(t, "semel: nothing was done: add -yes to do it\n", piped.stderr)

		term := semelInTerminal(t, db, kind, 80, args...)

		require.Equal(t, piped.code, term.wait())
		require.Equal(t, piped.stdout+piped.stderr, strings.ReplaceAll(term.output.String(), "\r\n", "\n"))
	}
}

func TestProgress_NarrowTerminal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withOldRows(t)
	for columns, last := range map[uint16]string{32: "100% [########] 3 of 3 ids done", 24: "100% 3 of 3 ids done", 8: "100% 3 "} {
		term := semelInTerminal(t, db, "xterm", columns, importArgs(db, "-batch", "1")...)
		term.wait()

		require.Contains(t, term.frames(), last)
		for _, text := range term.frames() {
			require.Less(t, len(text), int(columns), text)
		}
	}
}

func TestProgress_Interrupted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withOldRows(t)
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `LOCK "Old.""ids"`)
	require.NoError(t, err)
	term := semelInTerminal(t, db, "xterm", 80, importArgs(db, "-yes")...)
	term.await(t, "reading the table")

	term.press(t, "\x03")

	require.Equal(t, 1, term.wait())
	// The terminal itself echoes ^C, and that can arrive after the program's output.
	require.Regexp(t, "^semel: [^\x1b]*\n$", strings.ReplaceAll(term.screen(), "^C", ""), "the error has a clean line")
}
