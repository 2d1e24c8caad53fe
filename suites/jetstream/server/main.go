// Server runs nats-server with the configuration file in its argument, until its input ends.
// It prints its addresses as one line of JSON, so the file can leave the choice of ports to the system.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/semel-go/semel/internal/testkit/child"
)

func main() {
	child.ExitWithParent()
	options, err := server.ProcessConfigFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	s, err := server.NewServer(options)
	if err != nil {
		log.Fatal(err)
	}
	s.ConfigureLogger()
	s.Start()
	if !s.ReadyForConnections(time.Minute) {
		log.Fatal("the server is not ready")
	}
	addresses := map[string]string{"Clients": s.Addr().String(), "Routes": s.ClusterAddr().String()}
	if err := json.NewEncoder(os.Stdout).Encode(addresses); err != nil {
		log.Fatal(err)
	}
	s.WaitForShutdown()
}
