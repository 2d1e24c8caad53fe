package as2

import "strings"

// readOptions reads Disposition-Notification-Options:
//
//	signed-receipt-protocol=optional, pkcs7-signature; signed-receipt-micalg=optional, sha-256, sha1
//
// It ignores unsupported optional options, because an unsigned MDN is still a
// receipt (RFC 4130, section 7.3). An unsupported required option yields a
// failed disposition (section 7.5.3); any other would imply support.
func (r *Request) readOptions(options string) error {
	for option := range strings.SplitSeq(options, ";") {
		option = strings.TrimSpace(option)
		if option == "" {
			continue
		}
		name, rest, _ := strings.Cut(option, "=")
		importance, list, _ := strings.Cut(rest, ",")
		name = strings.ToLower(strings.TrimSpace(name))
		var required bool
		switch strings.ToLower(strings.TrimSpace(importance)) {
		case "required":
			required = true
		case "optional":
		default:
			return refuse(UnsupportedFormat, "the option %q of Disposition-Notification-Options is neither required nor optional", name)
		}
		switch {
		case name == "signed-receipt-micalg":
			if !r.chooseMIC(list) && required {
				return refuse(UnsupportedMIC, "the required MIC algorithms (%s) are not supported: use sha-256, sha-384 or sha-512", strings.TrimSpace(list))
			}
		case required && name == "signed-receipt-protocol":
			return refuse(UnsupportedFormat, "a signed MDN is required: this server does not sign MDNs, make signed-receipt-protocol optional")
		case required:
			return refuse(UnsupportedFormat, "the required option %q of Disposition-Notification-Options is not supported", name)
		}
	}
	return nil
}

// chooseMIC selects the first supported algorithm in the sender's list.
func (r *Request) chooseMIC(list string) bool {
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if _, ok := hashOf(name); ok {
			r.MICAlgorithm = name
			return true
		}
	}
	return false
}
