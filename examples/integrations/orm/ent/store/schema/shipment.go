// Package schema is the input of ent's code generator.
package schema

import (
	"entgo.io/ent"
	"entgo.io/ent/schema/field"
)

// Shipment describes the table shipments.
type Shipment struct{ ent.Schema }

// Fields returns the columns other than id.
func (Shipment) Fields() []ent.Field { return []ent.Field{field.String("order_id")} }
