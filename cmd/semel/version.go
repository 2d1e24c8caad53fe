package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/schema"
)

const versionNote = `The version is the tag or commit that the program was built from. It ends in +dirty if the working
tree had uncommitted changes.`

func printVersion(c *invocation) runFunc {
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(context.Context) error {
		version := "(devel)"
		if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
			version = info.Main.Version
		}
		if *asJSON {
			return output.JSON(c.stdout, output.Object{"version": version, "schema_version": schema.Version, "go": runtime.Version()})
		}
		_, err := fmt.Fprintf(c.stdout, "semel %s, schema version %d, %s\n", version, schema.Version, runtime.Version())
		return err
	}
}
