package control

// SerialOrdering is the ordering that a consumer with Config.Serial records for the doctor.
const SerialOrdering = "serial"
