package gormtx

import (
	"reflect"
	"slices"

	"gorm.io/gorm"
	"gorm.io/gorm/schema"
)

// GORM writes the parent of an association before it looks at its children, so a savepoint cannot wait for
// their write. The functions below predict that write with the conditions of GORM's own callbacks.

// createsAssociation reports whether a Create also saves an associated row.
func createsAssociation(stmt *gorm.Statement) bool {
	return slices.ContainsFunc(associationsOf(stmt.Schema), func(a *schema.Relationship) bool {
		return isFilled(stmt, a, stmt.ReflectValue) && isChosen(stmt, a, creating)
	})
}

// updatesAssociation reports whether an Update also saves an associated row. GORM takes those rows from the
// statement's model, and from a map of changes that names an association.
func updatesAssociation(stmt *gorm.Statement) bool {
	changes, _ := stmt.Dest.(map[string]any)
	return slices.ContainsFunc(associationsOf(stmt.Schema), func(a *schema.Relationship) bool {
		_, isChanged := changes[a.Name]
		return (isChanged || isFilled(stmt, a, reflect.ValueOf(stmt.Model))) && isChosen(stmt, a, updating)
	})
}

// deletesAssociation reports whether a Delete also deletes associated rows, which only Select can ask for.
func deletesAssociation(stmt *gorm.Statement) bool {
	return len(stmt.Selects) > 0 && slices.ContainsFunc(associationsOf(stmt.Schema), func(a *schema.Relationship) bool {
		return a.Type != schema.BelongsTo && isChosen(stmt, a, creating) // GORM asks for that permission here too
	})
}

func associationsOf(model *schema.Schema) []*schema.Relationship {
	r := &model.Relationships
	return slices.Concat(r.BelongsTo, r.HasOne, r.HasMany, r.Many2Many)
}

// permission is the kind of write that the tag of a field may forbid.
type permission int

const (
	creating permission = iota
	updating
)

// isChosen reports whether Select, Omit and the tag of its field leave an association in the write.
func isChosen(stmt *gorm.Statement, a *schema.Relationship, needed permission) bool {
	columns, onlyListed := stmt.SelectAndOmitColumns(needed == creating, needed == updating)
	chosen, isListed := columns[a.Name]
	return chosen || !isListed && !onlyListed
}

// isFilled reports whether a record, or any in a list of them, has a value for an association.
func isFilled(stmt *gorm.Statement, a *schema.Relationship, records reflect.Value) bool {
	switch records.Kind() {
	case reflect.Pointer, reflect.Interface:
		return isFilled(stmt, a, records.Elem())
	case reflect.Slice, reflect.Array:
		for i := range records.Len() {
			if isFilled(stmt, a, records.Index(i)) {
				return true
			}
		}
	case reflect.Struct:
		if records.Type() != stmt.Schema.ModelType { // ValueOf could panic, so assume a value
			return true
		}
		value, isZero := a.Field.ValueOf(stmt.Context, records)
		list := reflect.Indirect(reflect.ValueOf(value))
		return !isZero && (list.Kind() != reflect.Slice || list.Len() > 0)
	}
	return false
}
