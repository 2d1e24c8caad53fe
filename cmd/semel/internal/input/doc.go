// Package input reads an operator's input to the command semel: addresses, lists of
// names, files and passwords. An address may hold a password, so errors must not repeat it.
package input
