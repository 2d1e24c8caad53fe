package inbox

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
)

// poolID returns [dedup.Settings.PoolID]. The pool's address identifies it within this process.
func (in *Inbox) poolID() string {
	if in.sharesPermits {
		return ""
	}
	host, _ := os.Hostname() // without it, the process id and the address still differ almost always
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %p", host, os.Getpid(), in.pool))
	return hex.EncodeToString(sum[:8])
}
