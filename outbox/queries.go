package outbox

import "embed"

//go:embed queries
var queryFiles embed.FS
