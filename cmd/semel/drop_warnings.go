package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
)

// dropWarnings has the warnings for the preview of a discard or a removal, each with its number of messages.
// Only timers cause a warning: a timer is a message that is handled later, and dropping one can end a recurring
// series. [actions.DropWarning] has the texts.
type dropWarnings map[string]int

func (d dropWarnings) add(consumer string, msg *handler.Message) {
	if warning := actions.DropWarning(consumer, msg); warning != "" {
		d[warning]++
	}
}

func (d dropWarnings) print(w io.Writer) {
	for _, warning := range slices.Sorted(maps.Keys(d)) {
		fmt.Fprint(w, output.Wrapped("warning: ", fmt.Sprintf("%s (%s)", warning, display.Count(d[warning], "timer"))))
	}
}
