package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
)

// dropWarnings has the warnings for the preview of a decision, each with its number of messages.
// A discard or a removal warns of timers, because dropping one can end a recurring series: see
// [actions.DropWarning]. A replay warns of letters whose effect may have happened already.
type dropWarnings map[string]int

func (d dropWarnings) add(consumer string, msg *handler.Message) {
	if warning := actions.DropWarning(consumer, msg); warning != "" {
		d[warning]++
	}
}

// mayRepeat is the one warning for the preview of a replay.
const mayRepeat = "a replay may process a message twice, even if -try succeeds: review each dead letter, see \"semel dlq show\""

func (d dropWarnings) addReplay(l *dlq.Letter) {
	if actions.MayRepeat(l.Reason) {
		d[mayRepeat]++
	}
}

func (d dropWarnings) print(w io.Writer) {
	for _, warning := range slices.Sorted(maps.Keys(d)) {
		noun := "timer"
		if warning == mayRepeat {
			noun = "dead letter"
		}
		output.Wrap(w, "warning: ", fmt.Sprintf("%s (%s)", warning, display.Count(d[warning], noun)))
	}
}
