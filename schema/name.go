package schema

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

// Default is the name of the schema that holds the tables unless another is
// configured.
const Default = "semel"

// maxName is PostgreSQL's identifier limit. Longer names are silently truncated
// and could collide.
const maxName = 63

// ErrName is returned for an invalid schema name.
var ErrName = errors.New("invalid schema name")

// CheckName returns an error that wraps [ErrName] if name is not a valid schema
// name. Empty means [Default].
func CheckName(name string) error {
	switch {
	case len(name) > maxName:
		return fmt.Errorf("%w %.80q: %d bytes, PostgreSQL allows %d", ErrName, name, len(name), maxName)
	case !utf8.ValidString(name):
		return fmt.Errorf("%w %q: not UTF-8", ErrName, name)
	case strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("%w %q: contains a control character", ErrName, name)
	case strings.HasPrefix(name, "pg_"):
		return fmt.Errorf("%w %q: PostgreSQL reserves the prefix pg_", ErrName, name)
	}
	return nil
}

// Qualify replaces every "semel." in sql with the quoted schemaName, except in
// literals and comments. Empty means [Default]. Call it once per query and keep
// the result.
func Qualify(sql, schemaName string) string {
	prefix := quote(schemaName) + "."
	var out strings.Builder
	copied := 0 // out has the text of sql up to this index.
	for i := 0; i < len(sql); i++ {
		switch c := sql[i]; {
		case c == '\'' || c == '"':
			// Skip to the closing quote. An escaped quote is doubled, and so counts as the end of one literal
			// and the start of the next. Without a closing quote, IndexByte returns -1, and i stays.
			i += 1 + strings.IndexByte(sql[i+1:], c)
		case c == '-' && strings.HasPrefix(sql[i:], "--"):
			comment, _, _ := strings.Cut(sql[i:], "\n")
			i += len(comment)
		case c == 's' && strings.HasPrefix(sql[i:], "semel.") && (i == 0 || !isWordByte(sql[i-1])):
			out.WriteString(sql[copied:i])
			out.WriteString(prefix)
			copied = i + len("semel.")
		}
	}
	out.WriteString(sql[copied:])
	return out.String()
}

func isWordByte(c byte) bool {
	return c == '_' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

// quote returns the identifier of a schema name.
func quote(schemaName string) string {
	return pgx.Identifier{orDefault(schemaName)}.Sanitize()
}

func orDefault(schemaName string) string {
	if schemaName == "" {
		return Default
	}
	return schemaName
}
