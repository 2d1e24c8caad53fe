// Package examples is the root of Semel's example programs. They form a
// separate module to keep their dependencies out of the library.
package examples
