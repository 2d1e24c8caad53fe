// Package manual holds snippets of the pages under docs, so that they are compiled.
// Each file bears the name of its page. A test checks that page and file agree.
package manual
