package jsonfit

// NamesNoField reports whether payload is an object of which no key names a field of the target, such as {}.
// If the target may read any key, only an empty object counts. json.Unmarshal must have accepted the payload.
func (t *Target) NamesNoField(payload []byte) bool {
	c := cursor{text: payload}
	if !c.enter('{') {
		return false
	}
	for c.more() {
		if t.shape == nil || len(t.shape.fields) == 0 {
			return false
		}
		if index, _ := t.shape.match(c.key()); index >= 0 {
			return false
		}
		c.value()
	}
	return true
}
