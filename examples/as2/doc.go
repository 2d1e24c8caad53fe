// Package as2 implements the receiving side of AS2 (RFC 4130) for unsigned,
// unencrypted messages with synchronous receipts. It covers request headers,
// the message integrity check (MIC) and the receipt (MDN).
//
//	req, err := as2.ParseRequest(r.Header)
//	...
//	mdn := responder.Answer(req, as2.Answer{Disposition: as2.Processed, MIC: req.MIC(body), At: received})
//
// The same values always produce the same MDN bytes. A receiver that stores
// them can give every resend the original response.
//
// Unsupported features are refused with an explanation: signatures, encryption,
// compression, signed MDNs and asynchronous MDNs.
package as2
