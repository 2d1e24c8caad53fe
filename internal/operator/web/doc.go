// Package web holds the HTTP rules that the console and its login share.
package web
