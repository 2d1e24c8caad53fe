// Package docs has only tests. They check the README and the pages under docs
// against the code: snippets, commands, log texts, tables and links.
package docs
