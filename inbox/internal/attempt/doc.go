// Package attempt runs one transaction: the claim, the work, COMMIT. It returns the result as a value.
// It decides nothing, repeats nothing and logs nothing. Start reading at [transaction.handle].
//
// A message's record is its entry in processed_messages, which the claim writes. Its row is its entry in
// inbox_messages, which only a stored message has. An [Item] is one message in an attempt, and a part is
// the state of an item in one transaction. The engine is Semel's own code in and below package inbox, as
// opposed to user code. docs/reference/glossary.md has the other terms.
package attempt
