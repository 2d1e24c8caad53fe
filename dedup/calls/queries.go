package calls

import "embed"

//go:embed queries
var queryFiles embed.FS
