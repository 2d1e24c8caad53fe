package webhook

import "strings"

// eventFamily says where some types of events name their entity, if they lack the provider's usual id.
//
// Keys are stored, and a version guard skips the older of two events with one key. So a family
// never changes an existing key, and it names the entity itself, not its owner.
type eventFamily struct {
	// types is the beginning of the types.
	types string

	// paths locates the parts of the id, as in "item/id location_id". The key joins them with slashes.
	paths string
}

// families is a list in which the first match wins.
type families []eventFamily

// key returns the id of the entity in a JSON body, or "" if no family finds all its parts.
func (fs families) key(eventType string, body []byte) string {
	for _, f := range fs {
		if !strings.HasPrefix(eventType, f.types) {
			continue
		}
		if id := f.id(body); id != "" {
			return id
		}
	}
	return ""
}

func (f eventFamily) id(body []byte) string {
	doc := document{children(withoutBOM(body))}
	var parts []string
	for path := range strings.FieldsSeq(f.paths) {
		part := doc.text(strings.Split(path, "/"))
		if part == "" {
			return ""
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "/")
}

// qualified returns id after a prefix that tells it from the ids of other entities. An empty id stays empty.
func qualified(prefix, id string) string {
	if id == "" {
		return ""
	}
	return prefix + id
}
