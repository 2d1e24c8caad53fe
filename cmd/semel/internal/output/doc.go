// Package output formats the results of the command semel: tables, text, JSON and progress.
//
// Message content is untrusted, so text that it formats has no control or invisible
// characters. Its types are not safe for concurrent use.
package output
