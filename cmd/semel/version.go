package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/semel-go/semel/schema"
)

func printVersion(_ context.Context, c *invocation) error {
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	version := "(devel)"
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		version = info.Main.Version
	}
	if *asJSON {
		return writeJSON(c.stdout, object{"version": version, "schema_version": schema.Version, "go": runtime.Version()})
	}
	_, err := fmt.Fprintf(c.stdout, "semel %s, schema version %d, %s\n", version, schema.Version, runtime.Version())
	return err
}
