package inbox

// owns reports whether a message is this process's to handle: if the claim made
// it so, and for no other reason.
func owns(_ *task, claimed bool) bool { return claimed }
