package breaker

import "github.com/semel-go/semel/internal/provider/request"

// Rate is a limit on requests that all processes share, for httpbreaker.Config.MaxRate. Get one from
// Ledger.Rate of package dedup/calls. The zero value is no limit.
type Rate = request.Rate
