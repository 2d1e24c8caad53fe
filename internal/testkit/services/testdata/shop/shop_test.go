package shop_test

import (
	"flag"
	"fmt"
	"net/url"
	"os"
	"syscall"
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestPure(*testing.T) { fmt.Println("parallel", flag.Lookup("test.parallel").Value) }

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
	if address != os.Getenv("DATABASE_URL") {
		t.Fatal("a child process would not find the database")
	}
	server, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("server", server.Host)
}
