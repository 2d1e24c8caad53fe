// Package input reads what an operator gives to the command semel: addresses, lists of
// names, files and passwords. An address may hold a password, so errors must not repeat it.
package input
