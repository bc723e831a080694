package route

import "holon/node/api/rbac"

// ForDeployers offers a row at path/NAMESPACE to those who may create Deployments in that namespace.
func ForDeployers(path string, row Row) Row {
	row.Path = path + "/{namespace}"
	row.Right = func(segments []string) rbac.Request {
		return rbac.Request{Verb: "create", Group: "apps", Resource: "deployments", Namespace: segments[len(segments)-1]}
	}
	return row
}
