package webhook

import (
	"fmt"
	"net/http"
	"strings"
)

// part is a placeholder or literal text in [HMACConfig.Template], which defines the content that a provider signs.
type part struct {
	// name is "id", "timestamp", "url" or "body". It is empty for literal text.
	name string

	text string

	// delimiters are the bytes adjacent to {id}. An id must not contain them, or
	// part of the body could move into the id without changing the signature.
	delimiters string
}

// parseTemplate splits a template into its parts. It rejects a template whose signed content would be ambiguous.
func parseTemplate(template string) ([]part, error) {
	refuse := func(why string) ([]part, error) {
		return nil, fmt.Errorf("%s is %q; %s", "Template", template, why)
	}
	var parts []part
	seen := map[string]bool{}
	for rest := template; rest != ""; {
		text, after, open := strings.Cut(rest, "{")
		if text != "" {
			parts = append(parts, part{text: text})
		}
		if !open {
			break
		}
		name, after, closed := strings.Cut(after, "}")
		known := name == "id" || name == "timestamp" || name == "url" || name == "body"
		switch {
		case !closed || !known:
			return refuse("a placeholder must be id, timestamp, url or body")
		case seen[name]:
			return refuse("{" + name + "} occurs twice")
		}
		seen[name] = true
		parts = append(parts, part{name: name})
		rest = after
	}
	if !seen["body"] {
		return refuse("{body} is required, or the body would be unsigned")
	}

	// Each neighbour of {id} must be literal text. Its nearest byte becomes a delimiter.
	for i := range parts {
		if parts[i].name != "id" {
			continue
		}
		if i > 0 {
			if parts[i-1].text == "" {
				return refuse("a separator must precede {id}, or the signed content is ambiguous")
			}
			parts[i].delimiters += parts[i-1].text[len(parts[i-1].text)-1:]
		}
		if i < len(parts)-1 {
			if parts[i+1].text == "" {
				return refuse("a separator must follow {id}, or the signed content is ambiguous")
			}
			parts[i].delimiters += parts[i+1].text[:1]
		}
	}
	return parts, nil
}

// fill returns the parts of the signed content, with the values of one request in place of the placeholders.
func (s *hmacScheme) fill(h http.Header, timestamp string, body []byte) ([][]byte, error) {
	filled := make([][]byte, 0, len(s.parts))
	for _, p := range s.parts {
		switch p.name {
		case "body":
			filled = append(filled, body)
		case "url":
			filled = append(filled, []byte(s.cfg.URL))
		case "timestamp":
			filled = append(filled, []byte(timestamp))
		case "id":
			id, err := singleHeader(h, s.cfg.IDHeader)
			if err != nil {
				return nil, err
			}
			if strings.ContainsAny(id, p.delimiters) {
				return nil, errMalformed
			}
			filled = append(filled, []byte(id))
		default:
			filled = append(filled, []byte(p.text))
		}
	}
	return filled, nil
}
