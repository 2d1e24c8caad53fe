package embedded

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// supervisor is a shell script that owns the server, so that the server stops and its data is deleted
// even if the Go process is killed. $1 is the folder with initdb and postgres, $2 the temporary folder, and
// $3 the settings. The first line of its input is the password's verifier: see verifierOf.
//
// The script prints "ready" once the server runs, or else the log on standard error. It stops the server
// when its standard input closes. The kernel closes that pipe however the Go process ends.
//
// The server is a child of the shell, so it leaves no zombie in a container without init.
const supervisor = `
trap '' PIPE
trap : HUP INT TERM
read -r verifier
printf '%s\n' "$verifier" >verifier
if "$1/initdb" -D data -U postgres -A scram-sha-256 --pwfile=verifier -E UTF8 --locale=C --no-sync >log 2>&1
then
	printf '%s\n' "$3" >>data/postgresql.conf
	"$1/postgres" -D data >>log 2>&1 &
	server=$!
	while kill -0 $server && ! grep -qs '^ready' data/postmaster.pid; do sleep 0.05; done 2>/dev/null
fi
if kill -0 $server 2>/dev/null
then
	echo ready
	read -r line
	kill -QUIT $server
	wait $server
else
	cat log >&2
fi
rm -rf "$2"
`

// settings suit many parallel tests with temporary data. With mmap, the server keeps
// its dynamic shared memory in its own folder.
const settings = `
port = %d
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
max_connections = 300
wal_level = logical
fsync = off
dynamic_shared_memory_type = mmap
`

// startTimeout includes a margin for busy machines.
const startTimeout = 3 * time.Minute

// errPortTaken means that another process took the free port before the server did.
var errPortTaken = errors.New("the port is in use")

// start starts a server with the programs in folder. After errPortTaken it tries again with another port.
func start(ctx context.Context, folder string) (url string, stop func(), err error) {
	for range 3 {
		url, stop, err = startOnce(ctx, folder)
		if !errors.Is(err, errPortTaken) {
			break
		}
	}
	return url, stop, err
}

func startOnce(ctx context.Context, folder string) (url string, stop func(), err error) {
	port, err := freePort(ctx)
	if err != nil {
		return "", nil, err
	}
	password := rand.Text()
	verifier, err := verifierOf(password)
	if err != nil {
		return "", nil, err
	}
	dir, err := makeServerFolder()
	if err != nil {
		return "", nil, err
	}
	cmd := exec.Command("/bin/sh", "-c", supervisor, "sh", folder, dir, fmt.Sprintf(settings, port))
	asServerUser(cmd)
	cmd.Dir = dir
	stop, err = supervise(ctx, cmd, verifier)
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	return fmt.Sprintf("postgres://postgres:%s@127.0.0.1:%d/postgres?sslmode=disable", password, port), stop, nil
}

// supervise starts the supervisor, and waits until its server is ready.
func supervise(ctx context.Context, cmd *exec.Cmd, verifier string) (stop func(), err error) {
	var log strings.Builder
	cmd.Stderr = &log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop = sync.OnceFunc(func() {
		_ = in.Close()
		_ = cmd.Wait()
	})

	// If ctx ends first, the signal stops initdb or the server. The script then exits, which ends the read.
	// disarm returns false if that signal is already under way.
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	disarm := context.AfterFunc(ctx, func() { terminateGroup(cmd) })
	fmt.Fprintln(in, verifier)
	ready := bufio.NewScanner(out).Scan()
	if disarm() && ready {
		return stop, nil
	}
	stop()
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case strings.Contains(log.String(), "could not bind"): // the server's exit status does not tell its reason
		return nil, errPortTaken
	}
	return nil, fmt.Errorf("the server exited:\n%s", &log)
}

func freePort(ctx context.Context) (int, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	return listener.Addr().(*net.TCPAddr).Port, listener.Close()
}

// iterations is the lowest SCRAM iteration count that lib/pq accepts. PostgreSQL's default of 4096
// slows down every connection, and a random password needs no stretching.
const iterations = 1000

// verifierOf returns the SCRAM verifier of a password.
func verifierOf(password string) (string, error) {
	salt := []byte(rand.Text())
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", err
	}
	derive := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored, encode := sha256.Sum256(derive("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(stored[:]), encode(derive("Server Key"))), nil
}
