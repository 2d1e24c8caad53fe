package inbox

import (
	"cmp"
	"embed"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/journal"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store lets an operator inspect and change the inbox of all consumers in one schema. It
// needs no handler. The zero value uses [schema.Default]. It is safe for concurrent use.
type Store struct {
	t     *tables       // nil: the default schema's
	codec handler.Codec // nil: payloads are loaded as they are stored
}

// tables has the statements of one schema.
type tables struct {
	sql         sqlfiles.Set
	rows        stored.Table
	claims      dedup.Store
	letters     dlq.Store
	forgetMarks string
}

var defaultTables = NewStore(schema.Default).t

// NewStore returns the inbox of another schema than the default.
func NewStore(schemaName string) Store { return Store{t: newTables(schemaName, 0)} }

// WithCodec returns a copy of the store that decodes the payloads it loads. Decisions
// such as Replay need no codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

// newTables needs a timeout only for the engine. An operator's statements are bounded by their context.
func newTables(schemaName string, timeout time.Duration) *tables {
	return &tables{
		sql:         sqlfiles.Load(queries, schemaName),
		rows:        stored.New(schemaName, timeout),
		claims:      dedup.NewStore(schemaName),
		letters:     dlq.NewStore(schemaName),
		forgetMarks: journal.ForgetSQL(schemaName),
	}
}

func (s Store) tables() *tables { return cmp.Or(s.t, defaultTables) }
