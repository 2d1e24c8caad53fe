// Package repair replays or discards a dead letter, and erases one person's data. It needs no handler.
//
// Operators use the command semel or the console, which also replay many dead letters at once. Use this
// package in your own tools, and to erase payloads that a codec has encoded. Package dlq lists the dead
// letters.
package repair
