package webhook

import "strings"

// The key of a message is the id of the entity that its event is about. A provider usually puts that id
// into one fixed field, such as data.id. Some types of events lack that field, so a preset lists them in a
// table of families, such as [payPalFamilies].

// eventFamily says where the events of some types have the id of their entity.
//
// Two rules apply to a new family. It must not change the key of an event that already has one, because keys
// are stored. And it must name the entity itself, not its owner, because a version guard skips the older of
// two events with one key.
type eventFamily struct {
	// types is the prefix that the family's event types share.
	types string

	// paths locates the parts of the id in the JSON body, separated by spaces. For example,
	// "item/id location_id" reads item.id and location_id. The key joins the values with slashes.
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

// id returns the joined values at f.paths, or "" if one of them is missing.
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
