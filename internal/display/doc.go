// Package display formats counts, sizes and untrusted texts for operators.
package display
