// Package crilog writes and reads a container's log in the format of the Kubernetes CRI.
package crilog
