// Package adopting has the service that docs/guides/adopting.md moves to Semel. Package before is
// a plain loop that books transfers, and package after is its Semel version. The tests here compare them.
package adopting
