package jsonfit

import (
	"bytes"
	"encoding/json"
)

// cursor reads valid JSON. Healthy payloads pass through it, so unlike a second decoding it allocates only
// for a key with an escape.
type cursor struct {
	text []byte
	at   int
}

// peek returns the first byte of the next key, value or closing bracket.
func (c *cursor) peek() byte {
	for c.text[c.at] <= ' ' || c.text[c.at] == ',' || c.text[c.at] == ':' {
		c.at++
	}
	return c.text[c.at]
}

// enter passes the opening bracket if the next value begins with it. Otherwise it passes that value.
func (c *cursor) enter(bracket byte) bool {
	if c.peek() != bracket {
		c.value()
		return false
	}
	c.at++
	return true
}

// more reports whether the entered object or list goes on. Otherwise it passes the closing bracket.
func (c *cursor) more() bool {
	if next := c.peek(); next != '}' && next != ']' {
		return true
	}
	c.at++
	return false
}

// key passes the next key, and returns it without quotes and escapes.
func (c *cursor) key() []byte {
	quoted := c.value()
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // the payload is valid
	return []byte(text)
}

// value passes the next value, and returns it. White space may follow a number or a literal.
func (c *cursor) value() []byte {
	c.peek()
	text, start, depth := c.text, c.at, 0
	for i := start; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
		case '}', ']', ',':
			if depth == 0 { // it ends a number or a literal
				c.at = i
				return text[start:i]
			}
			if text[i] != ',' {
				depth--
			}
		default:
			continue
		}
		if depth == 0 {
			c.at = i + 1
			return text[start:c.at]
		}
	}
	c.at = len(text)
	return text[start:]
}
