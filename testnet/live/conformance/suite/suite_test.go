// Package suite is Kubernetes' end-to-end suite with two additions: a time limit for each test, and an order.
// The folder above has the hosts that it runs on.
package suite

import (
	"context"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	conformance "k8s.io/kubernetes/test/conformance/testdata"
	"k8s.io/kubernetes/test/e2e"
	"k8s.io/kubernetes/test/e2e/framework"
	"k8s.io/kubernetes/test/e2e/framework/config"
	"k8s.io/kubernetes/test/e2e/framework/testfiles"
	manifests "k8s.io/kubernetes/test/e2e/testing-manifests"
	"k8s.io/kubernetes/test/fixtures"

	_ "k8s.io/kubernetes/test/e2e/apimachinery"
	_ "k8s.io/kubernetes/test/e2e/apps"
	_ "k8s.io/kubernetes/test/e2e/architecture"
	_ "k8s.io/kubernetes/test/e2e/auth"
	_ "k8s.io/kubernetes/test/e2e/common"
	_ "k8s.io/kubernetes/test/e2e/dra"
	_ "k8s.io/kubernetes/test/e2e/framework/node/init"
	_ "k8s.io/kubernetes/test/e2e/instrumentation"
	_ "k8s.io/kubernetes/test/e2e/kubectl"
	_ "k8s.io/kubernetes/test/e2e/network"
	_ "k8s.io/kubernetes/test/e2e/node"
	_ "k8s.io/kubernetes/test/e2e/scheduling"
	_ "k8s.io/kubernetes/test/e2e/storage"
	_ "k8s.io/kubernetes/test/utils/format"
)

var limit = flag.Duration("limit", 15*time.Minute, "how long one test may take; left alone, a failing one waits for up to 15 minutes")

func TestMain(m *testing.M) {
	config.CopyFlags(config.Flags, flag.CommandLine)
	framework.RegisterCommonFlags(flag.CommandLine)
	framework.RegisterClusterFlags(flag.CommandLine)
	flag.Parse()
	testfiles.AddFileSource(manifests.GetE2ETestingManifestsFS())
	testfiles.AddFileSource(fixtures.GetTestFixturesFS())
	testfiles.AddFileSource(conformance.GetConformanceTestdataFS())
	ginkgo.AddTreeConstructionNodeArgsTransformer(limited)
	framework.AfterReadingAllFlags(&framework.TestContext)
	os.Exit(m.Run())
}

func TestSuite(t *testing.T) { e2e.RunE2ETests(t) }

// limited gives a test the limit, and starts it early if it is marked as slow, so that the run does not end with a long wait.
func limited(node types.NodeType, _ ginkgo.Offset, text string, args []any) (string, []any, []error) {
	interruptible := slices.ContainsFunc(args, func(arg any) bool { _, ok := arg.(func(context.Context)); return ok })
	hasLimit := slices.ContainsFunc(args, func(arg any) bool { _, ok := arg.(ginkgo.SpecTimeout); return ok })
	if node != types.NodeTypeIt || !interruptible || hasLimit {
		return text, args, nil
	}
	args = append(args, ginkgo.SpecTimeout(*limit))
	if strings.Contains(text, "[Slow]") {
		args = append(args, ginkgo.SpecPriority(1))
	}
	return text, args, nil
}
