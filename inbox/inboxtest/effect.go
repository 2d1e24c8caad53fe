package inboxtest

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

//go:embed queries/generated.sql
var generatedSQL string

// effect holds the rows of all [Effect] queries as sorted lines.
type effect []string

// column identifies a column as PostgreSQL's catalog does: by the OID of its table and its attribute number.
type column struct {
	Table  uint32
	Number uint16
}

// readEffect runs the [Effect] queries. It leaves out the generated columns, such as those with a sequence
// or a clock as their default, because their values differ between scenarios.
func (c *check) readEffect(ctx context.Context) (effect, error) {
	rows, _ := c.db.Pool.Query(ctx, generatedSQL) // CollectRows returns the error
	generated, err := pgx.CollectRows(rows, pgx.RowToStructByPos[column])
	if err != nil {
		return nil, fmt.Errorf("list generated columns: %w", err)
	}
	var e effect
	for i, query := range c.queries {
		rows, _ := c.db.Pool.Query(ctx, query, pgx.QueryExecModeSimpleProtocol) // returns all values as text
		e, err = pgx.AppendRows(e, rows, func(row pgx.CollectableRow) (string, error) {
			return fmt.Sprintf("%s (query %d)", format(row, generated), i+1), nil
		})
		if err != nil {
			return nil, fmt.Errorf("run Effect query %d: %w", i+1, err)
		}
	}
	slices.Sort(e)
	return e, nil
}

// format returns a row as one line, such as: id="1" note=NULL.
func format(row pgx.CollectableRow, ignored []column) string {
	var pairs []string
	for i, field := range row.FieldDescriptions() {
		if slices.Contains(ignored, column{field.TableOID, field.TableAttributeNumber}) {
			continue
		}
		value := "NULL"
		if raw := row.RawValues()[i]; raw != nil {
			value = strconv.Quote(string(raw))
		}
		pairs = append(pairs, field.Name+"="+value)
	}
	return strings.Join(pairs, " ")
}

var timeOrUUID = regexp.MustCompile(`\d\d:\d\d:\d\d(\.\d+)?|[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`)

// stable returns the effect without times and UUIDs, including those in text and JSON.
func (e effect) stable() (stable effect) {
	for _, line := range e {
		stable = append(stable, timeOrUUID.ReplaceAllString(line, ""))
	}
	slices.Sort(stable)
	return stable
}

// without returns the lines of e that other lacks. Each line of other removes only one equal line of e.
func (e effect) without(other effect) (rest effect) {
	count := map[string]int{}
	for _, line := range other {
		count[line]++
	}
	for _, line := range e {
		count[line]--
		if count[line] < 0 {
			rest = append(rest, line)
		}
	}
	return rest
}

// list formats the first lines of e for an error message, each after label.
func (e effect) list(label string) (text string) {
	const maxLines = 10
	for i, line := range e {
		if i == maxLines {
			return fmt.Sprintf("%s\n  %s: %d more", text, label, len(e)-i)
		}
		text += fmt.Sprintf("\n  %s: %s", label, line)
	}
	return text
}
