// Package erasure blanks one person's data in Semel's tables (ADR 35). Package repair is its public face.
//
//   - person.go searches a value, in each reading that escapes.go gives it.
//   - word.go decides whether an occurrence names the person, and hit.go reads and quotes its neighbours.
//   - tables.go classifies every column that can hold text, and says when a row is finished.
//   - statements.go builds the SQL from that list, and row.go judges a row that it returns.
//   - erasure.go reads each table in pages, and blanks the matches in short transactions.
//   - unwritten.go waits for the activity that running processes still have in memory.
//   - report.go counts the results.
package erasure
