// This program prints the schema version of the library that it was built against.
package main

import (
	"fmt"

	"github.com/semel-go/semel/schema"
)

func main() { fmt.Print(schema.Version) }
