// Package erasure blanks one person's data in Semel's tables (ADR 35). Users call it through package repair.
//
// To blank a row is to remove its content and keep the row, so that duplicates are still detected. A row is
// finished when no consumer, relay or operator still needs its content. It is free if it is finished and no
// other transaction has locked it. An erasure blanks only free rows, and reports the others.
//
//   - person.go looks for the person in a stored value, both as it is and after escapes.go has decoded it.
//   - word.go decides whether an occurrence names the person, and hit.go reads and quotes the text around it.
//   - tables.go classifies every column that can hold text, and says when a row is finished.
//   - statements.go builds the SQL from that list, and row.go judges a row that it returns.
//   - erasure.go reads each table in pages, and blanks the matches in short transactions.
//   - unwritten.go waits for the activity that running processes still have in memory.
//   - report.go counts the results.
package erasure
