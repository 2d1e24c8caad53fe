package concern_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/concern"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
)

// read requires that all parts are readable.
func read(t *testing.T, db *pgtest.DB) *concern.State {
	t.Helper()
	state := concern.NewStore(db.Schema).Read(t.Context(), db.Pool)
	require.Empty(t, state.Unread)
	return state
}

// needed returns the kinds of the concerns that need a person.
func needed(state *concern.State) (kinds []concern.Kind) {
	for _, c := range concern.Judge(state) {
		if c.Severity == concern.NeedsPerson {
			kinds = append(kinds, c.Kind)
		}
	}
	return kinds
}

// Cases G1, G2, G4 and G7: each incident was missing from the page, or passed semel check.
func TestRead_Scenes(t *testing.T) {
	t.Parallel()

	for _, scene := range scenes.All() {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			scene.Stage(t, db)

			state := read(t, db)

			require.Equal(t, scene.Kinds, needed(state))
			for _, text := range scene.Shows {
				require.Contains(t, fmt.Sprint(concern.Judge(state)), text)
			}
		})
	}
}
