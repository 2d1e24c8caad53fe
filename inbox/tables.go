package inbox

import (
	"embed"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

//go:embed queries
var queries embed.FS

// tables has the statements of one schema.
type tables struct {
	sql      sqlfiles.Set        // the files in the folder queries
	claims   dedupstore.Store    // the records of messages, and the consumers
	letters  dlqstore.Store      // the dead letters
	pauses   consumerpause.Store // an operator's pauses
	operator inboxstore.Store    // replays, and blocked keys
}

func newTables(schemaName string) *tables {
	return &tables{
		sql:      sqlfiles.Load(queries, schemaName),
		claims:   dedupstore.New(schemaName),
		letters:  dlqstore.New(schemaName),
		pauses:   consumerpause.NewStore(schemaName),
		operator: inboxstore.New(schemaName),
	}
}
