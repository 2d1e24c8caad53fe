// Package repair replays or discards a dead letter, and erases the data of one person. It works
// without the consumer's handler.
//
// Operators normally use the command semel or the console, which can also replay many dead letters
// at once. Use this package to build your own tools, or to erase payloads that your codec has
// encoded. To list the dead letters, use [github.com/semel-go/semel/dlq].
package repair
