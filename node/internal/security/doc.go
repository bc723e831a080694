// Package security builds the parts that hold a cluster's keys: keys seals and opens Secrets, clusterkey shares the key that
// admits members, and rotation replaces that key and the API's CA.
package security
