package attempt

// TxUse says whether a handler has used its transaction. The inbox warns of a handler that never does:
// it may write through a pool of its own, and such writes can happen twice.
type TxUse uint8

const (
	// TxNotNeeded means that no handler has run, or that it is of a kind that may need no statement.
	TxNotNeeded TxUse = iota

	// TxUsed means that the handler or its middleware has sent a statement, or has taken the connection.
	// An outbox event or a timer counts, because it can be the whole effect of a correct handler.
	TxUsed

	// TxIgnored means that the handler's effects, if it has any, are outside the transaction.
	TxIgnored
)

// TxUse describes the handler whose transaction has committed.
func (it *Item) TxUse() TxUse { return it.txUse }

// judgeTxUse decides whether the handler has used its transaction. It must run after the handler has
// returned, and after any work that handler.Batch or handler.Queued has postponed to the end of the batch.
//
// A handler needs no statement if its effect may be an external call, in a prepare step or through the
// ledger. Nor does a handler.Queued that chose to queue nothing.
func (p *part) judgeTxUse() TxUse {
	// The prepare step is that of a handler.Prepared (secondPass), or Config.Prepare (prepared).
	isPrepared := p.secondPass || p.prepared != nil
	switch postponed := p.state.collection; {
	case p.state.usedByHandler, postponed != nil && postponed.state.usedByHandler:
		return TxUsed
	case isPrepared, p.state.pass.Called(), p.state.pass.QueuedNothing(): // Called: the handler has used the ledger
		return TxNotNeeded
	}
	return TxIgnored
}
