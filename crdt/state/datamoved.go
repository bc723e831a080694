package state

// DataMoved is the condition of a node whose data directory is a copy, while its volumes or the voters wait for a person to confirm
// that it was only moved.
const DataMoved = "DataMoved"
