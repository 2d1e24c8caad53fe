package sqlfiles

import (
	"regexp"
	"strings"

	"github.com/semel-go/semel/schema"
)

// regclass matches a table's name in a literal.
var regclass = regexp.MustCompile(`'(semel\.\w+)'::regclass`)

// qualify puts schemaName in place of the default schema in sql, as [schema.Qualify] does. Unlike that
// function, it also covers literals such as 'semel.losses'::regclass.
//
// Such a literal gives a statement the OID of a table without a lookup at each run. The server resolves it
// once for a prepared statement, and again if the table is replaced.
func qualify(sql, schemaName string) string {
	return regclass.ReplaceAllStringFunc(schema.Qualify(sql, schemaName), func(literal string) string {
		table := schema.Qualify(regclass.FindStringSubmatch(literal)[1], schemaName)
		// The schema's name may contain quotes and backslashes, which the literal must escape.
		return `E'` + strings.NewReplacer(`'`, `''`, `\`, `\\`).Replace(table) + `'::regclass`
	})
}
