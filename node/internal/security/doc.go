// Package security builds the parts that hold a cluster's keys: keys seals and opens Secrets, and rotation replaces the
// cluster key and the API's CA.
package security
