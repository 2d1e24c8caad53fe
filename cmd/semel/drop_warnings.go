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

// dropWarnings counts the messages of a preview by their [actions.DropWarning].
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
