// Command fakekafka runs franz-go's Kafka in memory, prints SEMEL_TEST_KAFKA_BROKERS with its address,
// and stops when standard input ends. It is a command, because package services must not
// import a broker client.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	// The limit is that of scripts/services/kafka.sh.
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(500*time.Millisecond))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer cluster.Close()
	fmt.Fprintln(os.Stderr, "Kafka in memory (kfake), started for this run")
	fmt.Println("SEMEL_TEST_KAFKA_BROKERS=" + strings.Join(cluster.ListenAddrs(), ","))
	_, _ = io.Copy(io.Discard, os.Stdin)
}
