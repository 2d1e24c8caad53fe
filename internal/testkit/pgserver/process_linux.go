package pgserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Freeze stops all processes of a running server, as if its machine hung. The kernel
// still accepts connections for it.
func (s *Server) Freeze() error {
	// The children leave the process group. A stopped parent starts no further ones.
	if err := s.freeze(s.process); err != nil {
		return err
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if _, parent := status(pid); parent != s.process.Pid {
			continue
		}
		child, _ := os.FindProcess(pid) // never fails on Linux
		if err := s.freeze(child); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) freeze(process *os.Process) error {
	if err := process.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("freeze PostgreSQL: %w", err)
	}
	s.frozen = append(s.frozen, process)
	awaitState(process, stopped+ended)
	return nil
}

// Thaw lets a frozen server continue.
func (s *Server) Thaw() {
	for _, process := range s.frozen {
		_ = process.Signal(syscall.SIGCONT) // fails if it has exited
	}
	s.frozen = nil
}

// Kill ends all processes of the server at once, as kill -9 does. Unlike [Server.Crash],
// it sends the clients no last message. It does nothing to a stopped server.
func (s *Server) Kill() error {
	if s.process == nil {
		return nil
	}
	if s.frozen == nil {
		if err := s.Freeze(); err != nil {
			return err
		}
	}
	// The parent goes last. Its death would wake the children.
	for i := len(s.frozen) - 1; i >= 0; i-- {
		_ = s.frozen[i].Kill() // fails if it has exited
		awaitState(s.frozen[i], ended)
	}
	<-s.exited
	s.process, s.frozen = nil, nil
	return s.removeSegment()
}

// removeSegment removes the System V segment that a killed server leaves behind.
// Line 7 of postmaster.pid holds its key and its id.
func (s *Server) removeSegment() error {
	path := filepath.Join(s.dir, "data", "postmaster.pid")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	id := strings.Fields(strings.Split(string(text), "\n")[6])[1]
	if out, err := exec.Command("ipcrm", "-m", id).CombinedOutput(); err != nil { //nolint:noctx // Cleaning up must not be cancelled.
		return fmt.Errorf("remove the shared memory of PostgreSQL: %w: %s", err, out)
	}
	return os.Remove(path)
}

// These are states of a process, as the letters of /proc.
const (
	stopped = "Tt"
	ended   = "ZX"
)

func awaitState(process *os.Process, states string) {
	for {
		if state, _ := status(process.Pid); strings.Contains(states, state) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// status returns the state of a process and the id of its parent.
func status(pid int) (state string, parent int) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The fields follow the program's name, which stands in parentheses.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	if err != nil || len(fields) < 2 {
		return "X", 0
	}
	parent, _ = strconv.Atoi(fields[1])
	return fields[0], parent
}

// ReservePort binds a free port without listening. The server can still listen on it,
// but the kernel gives it to no other socket while the server is stopped.
func ReservePort() (port int, release func(), err error) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, err
	}
	release = func() { _ = syscall.Close(socket) }
	if port, err = bindFreePort(socket); err != nil {
		release()
		return 0, nil, err
	}
	return port, release, nil
}

func bindFreePort(socket int) (int, error) {
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, err
	}
	address, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, err
	}
	return address.(*syscall.SockaddrInet4).Port, nil
}
