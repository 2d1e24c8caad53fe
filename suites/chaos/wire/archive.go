package wire

// The points of a purge that archives, in the order in which a batch reaches
// them.
const (
	BatchCommitted  Point = "batch-committed"  // the batch is committed, and no object is written
	MidWrite        Point = "mid-write"        // half of the object is written
	ObjectWritten   Point = "object-written"   // the object exists, without its manifest
	ManifestWritten Point = "manifest-written" // both exist, but are not verified
	Verified        Point = "verified"         // both are verified, and no row is deleted
	MidDelete       Point = "mid-delete"       // some of its rows are deleted
)

// ArchivePoints returns all points of a purge that archives.
func ArchivePoints() []Point {
	return []Point{BatchCommitted, MidWrite, ObjectWritten, ManifestWritten, Verified, MidDelete}
}

// Archive is the pseudo-broker of the campaign that archives and purges old
// events.
const Archive Broker = "archive"

// ArchiveBatch is the maximum number of events per object. It is large enough
// that deletion takes several steps.
const ArchiveBatch = 3000
