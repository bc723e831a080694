// Package testenv is what holon's tests know about the machine and the tier that they run in.
//
// A test names what it needs with [Need]. In the first tier (go test, make test) a missing need skips the test and says why. In the
// second (make test-system) and the third (make test-long) it fails the test, so that no check is lost without anyone noticing.
//
// [Isolate] and [Isolated] give a suite or a test its own network and mounts, and [Eventually] waits for a condition.
//
// The package imports only the standard library, so that every package and module of the repository can use it.
// It is for holon's own tests, and its names may change in any release.
package testenv
