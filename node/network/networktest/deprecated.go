package networktest

import (
	"fmt"
	"os"
	"testing"

	"holon/testnet/testenv"
)

// Isolate is the TestMain of a package whose tests change routes or rules. It runs them as root of a new network namespace.
//
// Deprecated: use [testenv.Isolate], with which tests are skipped where there are no namespaces.
func Isolate(m *testing.M) {
	testenv.Isolate()
	if err := testenv.Isolation(); err != nil {
		fmt.Fprintln(os.Stderr, "this suite", err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}
