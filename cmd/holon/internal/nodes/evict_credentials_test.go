package nodes

import (
	"strings"
	"testing"

	"holon/node/api/holonv1"
)

func TestAnEvictionSaysWhichKubeconfigsStillWork(t *testing.T) {
	for _, c := range []struct {
		ended     *holonv1.EvictedCredentials
		want, not string
	}{
		{nil, "still works, because the node that was asked runs an earlier version", "is revoked"},
		{&holonv1.EvictedCredentials{}, "n3 is revoked, and so are its copies", "earlier version"},
		{&holonv1.EvictedCredentials{Own: true}, "that this command used", "earlier version"},
		{&holonv1.EvictedCredentials{Earlier: true}, "still work; to revoke those of all nodes, run 'holon credential revoke --unlisted'", "never updated"},
		{&holonv1.EvictedCredentials{Earlier: true, Unlisted: true}, "issued to users on an earlier version", "still work"},
		{&holonv1.EvictedCredentials{Earlier: true, Unknown: true, Unlisted: true}, "this includes the copies of other nodes' kubeconfigs", "still work"},
		{&holonv1.EvictedCredentials{Earlier: true, Unknown: true, NotUpdated: []string{"n1", "n2"}}, "update n1, n2, then run", "is revoked"},
	} {
		if said := strings.Join(credentialWarnings("n3", c.ended), "\n"); !strings.Contains(said, c.want) || strings.Contains(said, c.not) {
			t.Errorf("%+v:\n%s\nwant %q and not %q", c.ended, said, c.want, c.not)
		}
	}
}
