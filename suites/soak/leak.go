package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// The number of messages for each leak of a mutant.
const (
	messagesPerLeak           = 5
	messagesPerLeakConnection = 50
)

// leak runs the mutant, if any. It leaks a goroutine with some memory, or
// a connection.
func (c *consumer) leak(n int) {
	switch {
	case c.mutant == mutantLeak && n%messagesPerLeak == 0:
		go func(kept []byte) {
			time.Sleep(24 * time.Hour)
			_ = kept[0]
		}(make([]byte, 4096))
	case c.mutant == mutantLeakConnection && n%messagesPerLeakConnection == 0:
		conn, err := pgx.ConnectConfig(context.Background(), c.pool.Config().ConnConfig)
		if err == nil {
			go func() {
				time.Sleep(24 * time.Hour)
				_ = conn.Close(context.Background())
			}()
		}
	}
}
