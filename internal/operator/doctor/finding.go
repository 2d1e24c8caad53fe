package doctor

import (
	"cmp"
	"fmt"
	"slices"
)

// Level is the severity of a finding.
type Level int

// The levels, worst first.
const (
	// Problem means that the guarantee of exactly one effect for each message is broken, or soon will be.
	Problem Level = iota

	// Warning means that the guarantee depends on a further condition.
	Warning

	// NotChecked means that the check could not run.
	NotChecked

	OK
)

// String returns the name of the level.
func (l Level) String() string {
	switch l {
	case Problem:
		return "problem"
	case Warning:
		return "warning"
	case NotChecked:
		return "not checked"
	case OK:
		return "ok"
	}
	return fmt.Sprintf("level %d", int(l))
}

// Finding is one result of a check.
type Finding struct {
	// Check names the check, such as "topic".
	Check string

	// Object names the topic, queue or table, and Consumer the consumer, that the
	// finding concerns. Either may be empty.
	Object   string
	Consumer string

	Level Level

	// Found is the observation, Why its consequence, and Do the remedy. Why and Do
	// are empty if Level is OK.
	Found string
	Why   string
	Do    string

	// Failed marks a NotChecked finding whose check was requested and hit an
	// error.
	Failed bool
}

// Sort orders findings by level, worst first. It is stable.
func Sort(findings []Finding) {
	slices.SortStableFunc(findings, func(a, b Finding) int { return cmp.Compare(a.Level, b.Level) })
}

// Count returns how many findings have a level.
func Count(findings []Finding, level Level) int {
	n := 0
	for i := range findings {
		if findings[i].Level == level {
			n++
		}
	}
	return n
}

// CheckFailed returns the finding of a check that could not run.
func CheckFailed(check, object string, err error, do string) Finding {
	return Finding{
		Check: check, Object: object, Level: NotChecked, Failed: true,
		Found: err.Error(), Why: "a problem may go undetected", Do: do,
	}
}
