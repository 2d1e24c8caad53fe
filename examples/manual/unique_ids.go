package manual

import "fmt"

// CollectID is unique, because an account lives in one database. The invoice's number alone is not.
func CollectID(tenant string, account, invoice int64) string {
	return fmt.Sprintf("collect:%s:%d:%d", tenant, account, invoice)
}
