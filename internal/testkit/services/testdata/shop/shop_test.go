package shop_test

import (
	"flag"
	"fmt"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestPure(t *testing.T) {
	fmt.Println("parallel", flag.Lookup("test.parallel").Value)
	for _, variable := range []string{"DATABASE_URL", "KAFKA_BROKERS", "AMQP_URL"} {
		if strings.Contains(os.Getenv(variable), "contributor") {
			t.Errorf("an example would use the contributor's own server in %s", variable)
		}
	}
}

func TestDatabase(t *testing.T) { useDatabase(t) }

func TestSlow(t *testing.T) { services.Slow(t) }

func TestLong(t *testing.T) { services.Long(t) }

func TestKilled(t *testing.T) {
	services.Slow(t)
	useDatabase(t)
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
}

func Example() {
	_, err := services.PostgresURL()
	fmt.Println(err)
	// Output: <nil>
}

func useDatabase(t *testing.T) {
	address := services.Postgres(t)
	if strings.Contains(address, "contributor") {
		t.Fatal("the test has got the contributor's own database")
	}
	if address != os.Getenv(services.PostgresVariable) {
		t.Fatal("a child process would not find the database")
	}
	server, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("server", server.Host)
}
