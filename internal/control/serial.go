package control

// SerialOrdering is the name that a consumer with inbox.Config.Serial stores as its ordering, among the
// settings that the command "semel doctor" checks.
const SerialOrdering = "serial"
