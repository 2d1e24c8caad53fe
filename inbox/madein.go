package inbox

// madeIn reports whether the transaction xid made the claim.
func (r receipt) madeIn(xid uint64) bool { return r.xid == xid }
