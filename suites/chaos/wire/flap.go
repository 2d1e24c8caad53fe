package wire

// The points at which a service fails repeatedly and no process is killed.
const (
	FlappingDependency Point = "flapping-dependency"
	FlappingDatabase   Point = "flapping-database"
)

// FlapPoints returns the points with a flapping service.
func FlapPoints() []Point { return []Point{FlappingDependency, FlappingDatabase} }
