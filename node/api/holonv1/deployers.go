package holonv1

// What a Compose file means depends on its images and on the nodes. These routes tell that to whoever may create Deployments in
// NAMESPACE, and so could learn it by running pods. The paths without a namespace need rights in the whole cluster.
const (
	SurroundingsPath = StatusPath + "/for"    // GET /NAMESPACE: Surroundings
	FindImageForPath = FindImagePath + "/for" // GET /NAMESPACE: as FindImagePath
	PullImageForPath = PullImagePath + "/for" // POST /NAMESPACE: as PullImagePath
)

// Surroundings are what the nodes can do for the pods of a namespace.
type Surroundings struct {
	// Status has only Node, Runtime and PodRange, and of each member Name, State, Runtime, Level and NoPolicies.
	Status    ClusterStatus     `json:"status"`
	Addresses map[string]string `json:"addresses"` // the internal one of each Node
}
