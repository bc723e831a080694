// Package tidy tests the source tree itself: the direction of imports, which packages only compute, who may use each
// large library, what committed text must not say, and that every format is documented and fuzzed.
//
// The rules are in rules_test.go, and planted_test.go breaks each of them once. They are about folders, so a package
// in the right place needs no entry.
package tidy
