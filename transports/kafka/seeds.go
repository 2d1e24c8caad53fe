package kafka

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"
)

func seedBrokers(client *kgo.Client) []string {
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	return seeds
}

// checkSeeds rejects a seed that can never be reached. The client would use the other seeds, so the mistake
// would show only while those are down. The error does not quote the seed, which may hold a password.
func checkSeeds(seeds []string) error {
	for i, seed := range seeds {
		switch {
		case strings.ContainsFunc(seed, unicode.IsSpace):
			return fmt.Errorf("seed %d of kgo.SeedBrokers has white space: pass each broker as host:port, without the spaces of a list", i+1)
		case strings.Contains(seed, "@"):
			return fmt.Errorf("seed %d of kgo.SeedBrokers has a login: pass each broker as host:port, and the login with kgo.SASL", i+1)
		}
	}
	return nil
}
