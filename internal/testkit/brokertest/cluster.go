//go:build unix

package brokertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Cluster is a private cluster of three Kafka brokers or RabbitMQ nodes, numbered from 0.
// A node keeps its address and its data through restarts. The cluster ends with its test,
// and is not safe for concurrent use.
type Cluster struct {
	// Addresses has the host:port of each node.
	Addresses []string

	kind  string
	dir   string
	nodes [3]*server
}

// NewKafkaCluster starts three brokers, which are also the controllers. A broker's id is its
// number. By default a topic has three replicas, and needs two of them in sync.
func NewKafkaCluster(tb testing.TB) *Cluster {
	tb.Helper()
	c := newCluster(tb, "kafka")
	c.Start(tb, 0, 1, 2)
	return c
}

// NewRabbitMQCluster starts three nodes, and waits until they have joined. The user is guest.
func NewRabbitMQCluster(tb testing.TB) *Cluster {
	tb.Helper()
	c := newCluster(tb, "rabbitmq")
	// A node would start an epmd that outlives it. This one listens long before a node needs it.
	epmd := startServer(tb, c.script(tb, "epmd", strconv.Itoa(os.Getpid())), filepath.Join(c.dir, "epmd.out"))
	tb.Cleanup(epmd.kill)
	c.Start(tb, 0, 1, 2)
	c.Control(tb, 0, "await_online_nodes", "3", "--timeout", strconv.Itoa(int(nodeStartTimeout.Seconds())))
	return c
}

func newCluster(tb testing.TB, kind string) *Cluster {
	tb.Helper()
	c := &Cluster{kind: kind, dir: tb.TempDir()}
	if runtime.GOOS != "linux" || c.script(tb, "installed").Run() != nil {
		services.NotInstalled(tb, "this test starts its own cluster of "+kind+", which is not installed: run 'make services-up' on Linux")
	}
	port := reservePorts(tb)
	if out, err := c.script(tb, "init", strconv.Itoa(port)).CombinedOutput(); err != nil {
		tb.Fatalf("prepare a cluster of %s: %v\n%s", kind, err, out)
	}
	for n := range c.nodes {
		c.Addresses = append(c.Addresses, loopback(port+n*portsPerNode))
	}
	tb.Cleanup(func() {
		for _, node := range c.nodes {
			node.kill()
		}
	})
	return c
}

// Start starts nodes, and waits until they accept connections. It starts them together,
// because a node may wait for a majority.
func (c *Cluster) Start(tb testing.TB, nodes ...int) {
	tb.Helper()
	for _, n := range nodes {
		number := strconv.Itoa(n)
		c.nodes[n] = startServer(tb, c.script(tb, "run", number, strconv.Itoa(os.Getpid())), filepath.Join(c.dir, number+".out"))
	}
	for _, n := range nodes {
		c.nodes[n].await(tb, func() bool { return accepts(c.Addresses[n]) })
	}
}

// Stop shuts a node down cleanly, and waits for it to exit.
func (c *Cluster) Stop(tb testing.TB, node int) {
	tb.Helper()
	c.signal(tb, node, syscall.SIGTERM)
	select {
	case <-c.nodes[node].exited:
	case <-time.After(nodeStartTimeout):
		tb.Fatalf("stop node %d of %s: still running after %s:\n%s", node, c.kind, nodeStartTimeout, c.nodes[node].output())
	}
}

// Kill sends SIGKILL to a node, and waits for it to exit.
func (c *Cluster) Kill(node int) { c.nodes[node].kill() }

// Freeze suspends a node. Its kernel still accepts connections, but nothing answers.
func (c *Cluster) Freeze(tb testing.TB, node int) {
	tb.Helper()
	c.signal(tb, node, syscall.SIGSTOP)
}

// Thaw lets a frozen node continue.
func (c *Cluster) Thaw(tb testing.TB, node int) {
	tb.Helper()
	c.signal(tb, node, syscall.SIGCONT)
}

// Control runs rabbitmqctl on a node of RabbitMQ, and returns its output.
func (c *Cluster) Control(tb testing.TB, node int, args ...string) string {
	tb.Helper()
	out, err := c.script(tb, "ctl", append([]string{strconv.Itoa(node)}, args...)...).CombinedOutput()
	if err != nil {
		tb.Fatalf("run rabbitmqctl %s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

func (c *Cluster) signal(tb testing.TB, node int, signal os.Signal) {
	tb.Helper()
	if err := c.nodes[node].process.Signal(signal); err != nil {
		tb.Fatalf("send %q to node %d of %s: %v\n%s", signal, node, c.kind, err, c.nodes[node].output())
	}
}

func (c *Cluster) script(tb testing.TB, command string, args ...string) *exec.Cmd {
	tb.Helper()
	return exec.Command(filepath.Join(root(tb), "scripts", "services", "cluster.sh"), append([]string{command, c.kind, c.dir}, args...)...)
}
