package handler

import "strings"

// transactionCommands are the first words of the statements that control a transaction.
// PREPARE stands for PREPARE TRANSACTION, but also matches the PREPARE of a named statement. A handler cannot
// use that either: the name lasts for the session, so the next message on the connection would fail.
var transactionCommands = [...]string{"ABORT", "BEGIN", "COMMIT", "END", "PREPARE", "RELEASE", "ROLLBACK", "SAVEPOINT", "START"}

// transactionCommand returns the first word of sql if that statement controls the transaction.
// Otherwise it returns "".
func transactionCommand(sql string) string {
	sql = skipBlank(sql)
	word := sql[:lengthWhile(sql, isWordByte)]
	for _, command := range transactionCommands {
		if len(word) == len(command) && strings.EqualFold(word, command) {
			return command
		}
	}
	return ""
}

// isOneStatement reports whether sql certainly has exactly one result. A semicolon in a
// literal or a later comment makes it report false.
func isOneStatement(sql string) bool {
	first, rest, _ := strings.Cut(skipBlank(sql), ";")
	return first != "" && strings.TrimSpace(rest) == ""
}

// skipBlank removes leading white space, semicolons and comments, which nest in PostgreSQL.
func skipBlank(sql string) string {
	for depth := 0; sql != ""; {
		switch {
		case strings.HasPrefix(sql, "/*"):
			depth++
			sql = sql[2:]
		case depth > 0 && strings.HasPrefix(sql, "*/"):
			depth--
			sql = sql[2:]
		case depth > 0, sql[0] <= ' ', sql[0] == ';':
			sql = sql[1:]
		case strings.HasPrefix(sql, "--"):
			sql = sql[lengthWhile(sql, func(c byte) bool { return c != '\n' && c != '\r' }):]
		default:
			return sql
		}
	}
	return ""
}

func isWordByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_'
}

// lengthWhile returns the number of leading bytes of text that match.
func lengthWhile(text string, match func(byte) bool) int {
	n := 0
	for n < len(text) && match(text[n]) {
		n++
	}
	return n
}
