package brokertest

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/semel-go/semel/internal/testkit/services"
)

const managementPlugin = "rabbitmq_management"

// RabbitMQNode is a private RabbitMQ node that a test can kill and restart with
// its data. It is not safe for concurrent use.
type RabbitMQNode struct {
	URL        string
	Management string // URL of the management API, if enabled

	port   int
	plugin string
	dir    string
	server *server
}

// NewRabbitMQNode starts a node. It ends with its test. Where RabbitMQ is not
// installed the test is skipped, or fails (see [services.NotInstalled]).
func NewRabbitMQNode(tb testing.TB) *RabbitMQNode {
	tb.Helper()
	return NewRabbitMQNodeWith(tb, "")
}

// NewManagedRabbitMQNode starts a node with the management API, which the
// shared node lacks.
func NewManagedRabbitMQNode(tb testing.TB) *RabbitMQNode {
	tb.Helper()
	return NewRabbitMQNodeWith(tb, managementPlugin)
}

// NewRabbitMQNodeWith starts a node with one of the plugins that come with RabbitMQ.
func NewRabbitMQNodeWith(tb testing.TB, plugin string) *RabbitMQNode {
	tb.Helper()
	if _, err := nodeScript(tb, "installed", ""); err != nil || runtime.GOOS != "linux" {
		services.NotInstalled(tb, "this test starts its own RabbitMQ, which is not installed: run 'make services-up' on Linux without "+services.RabbitMQVariable)
	}
	n := &RabbitMQNode{port: reservePorts(tb), plugin: plugin, dir: tb.TempDir()}
	n.URL = "amqp://guest:guest@" + loopback(n.port) + "/"
	if plugin == managementPlugin {
		n.Management = "http://guest:guest@" + n.managementAddress()
	}
	tb.Cleanup(func() {
		n.Kill(tb)
		_, _ = nodeScript(tb, "end", n.dir)
	})
	n.Start(tb)
	return n
}

// Start starts the node and waits until it answers. Its URL stays the same.
func (n *RabbitMQNode) Start(tb testing.TB) {
	tb.Helper()
	args := []string{"run", n.dir, strconv.Itoa(os.Getpid()), strconv.Itoa(n.port), n.plugin}
	n.server = startServer(tb, exec.Command(nodeScriptPath(tb), args...), filepath.Join(n.dir, "out"))
	n.server.await(tb, n.isReady)
}

// Remember flushes the node's declarations to disk. RabbitMQ normally delays
// that. A node killed earlier restarts without the queue and its confirmed
// messages.
func (n *RabbitMQNode) Remember(tb testing.TB) {
	tb.Helper()
	// Khepri, which replaces Mnesia in RabbitMQ 4.2, writes before it answers.
	const sync = "case mnesia:system_info(is_running) of yes -> mnesia:sync_log(); _ -> ok end."
	if out, err := nodeScript(tb, "ctl", n.dir, "eval", sync); err != nil || strings.TrimSpace(out) != "ok" {
		tb.Fatalf("sync the RabbitMQ metadata log: %v\n%s", err, out)
	}
}

// Control runs rabbitmqctl on the node.
func (n *RabbitMQNode) Control(tb testing.TB, args ...string) {
	tb.Helper()
	if out, err := nodeScript(tb, append([]string{"ctl", n.dir}, args...)...); err != nil {
		tb.Fatalf("run rabbitmqctl %s: %v\n%s", args[0], err, out)
	}
}

// Kill sends SIGKILL to the node and waits for it to exit.
func (n *RabbitMQNode) Kill(tb testing.TB) {
	tb.Helper()
	n.server.kill()
}

// isReady reports whether the node accepts connections.
func (n *RabbitMQNode) isReady() bool {
	return accepts(loopback(n.port)) && (n.Management == "" || accepts(n.managementAddress()))
}

func (n *RabbitMQNode) managementAddress() string { return loopback(n.port + portsPerNode - 1) }

// RabbitMQUser creates a user on the shared test broker, with the given
// password and permission patterns. It returns a URL with these credentials.
// The user is deleted when the test ends.
//
// It needs the broker that "make services-up" starts, because it cannot
// administer an external one (see [services.Unsuitable]).
func RabbitMQUser(tb testing.TB, password, configure, write, read string) string {
	tb.Helper()
	broker := services.RabbitMQ(tb)
	state := filepath.Join(root(tb), ".services")
	ours, err := os.ReadFile(filepath.Join(state, "rabbitmq", "url"))
	if err != nil || strings.TrimSpace(string(ours)) != broker {
		services.Unsuitable(tb, "users can be made only on the RabbitMQ that 'make services-up' starts: run it without "+services.RabbitMQVariable)
	}
	address, err := url.Parse(broker)
	if err != nil {
		tb.Fatalf("read %s: not a URL", services.RabbitMQVariable)
	}
	name := fmt.Sprintf("semel-test-%d-%d", os.Getpid(), time.Now().UnixNano())
	address.User = url.UserPassword(name, password)
	control := func(args ...string) {
		tb.Helper()
		if out, err := nodeScript(tb, append([]string{"ctl", state}, args...)...); err != nil {
			tb.Fatalf("run rabbitmqctl %s: %v\n%s", args[0], err, out)
		}
	}
	control("add_user", name, password)
	tb.Cleanup(func() { control("delete_user", name) })
	control("set_permissions", name, configure, write, read)
	return address.String()
}

// LimitRabbitMQUser sets limits, given as JSON, for the user in a URL from [RabbitMQUser].
func LimitRabbitMQUser(tb testing.TB, userURL, limits string) {
	tb.Helper()
	address, err := url.Parse(userURL)
	if err != nil {
		tb.Fatal("limit a RabbitMQ user: not a URL")
	}
	if out, err := nodeScript(tb, "ctl", filepath.Join(root(tb), ".services"), "set_user_limits", address.User.Username(), limits); err != nil {
		tb.Fatalf("run rabbitmqctl set_user_limits: %v\n%s", err, out)
	}
}

func nodeScript(tb testing.TB, args ...string) (string, error) {
	tb.Helper()
	out, err := exec.Command(nodeScriptPath(tb), args...).CombinedOutput()
	return string(out), err
}

func nodeScriptPath(tb testing.TB) string {
	tb.Helper()
	return filepath.Join(root(tb), "scripts", "services", "node.sh")
}

// root is the folder of the main module. Tests run in their package's folder, also in other modules.
func root(tb testing.TB) string {
	tb.Helper()
	dir, err := services.Root()
	if err != nil {
		tb.Fatalf("find the module: %v", err)
	}
	return dir
}
