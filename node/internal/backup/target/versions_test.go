package target_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"holon/node/internal/backup/target"
)

func TestABucketWithVersionsHoardsUnlessARuleExpiresThem(t *testing.T) {
	t.Parallel()
	rule := func(prefix string) string {
		return "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>" + prefix + "</Prefix></Filter>" +
			"<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"
	}
	const enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	for _, c := range []struct {
		versioning, lifecycle string // empty: the server does not know the request
		hoards                bool
	}{
		{"", "", false},
		{"<VersioningConfiguration/>", "", false},
		{enabled, "", true},
		{enabled, rule("other/"), true},
		{enabled, rule("holon/"), false},
		{enabled, rule(""), false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer := c.lifecycle
			if r.URL.Query().Has("versioning") {
				answer = c.versioning
			}
			if answer == "" {
				w.WriteHeader(http.StatusNotImplemented)
			}
			fmt.Fprint(w, answer)
		}))
		u, err := target.Parse("s3:" + server.URL + "/bucket/holon")
		must(t, err)
		if got := target.Hoards(t.Context(), open(t, u, target.Credentials{AccessKeyID: "a", SecretAccessKey: "b", Region: "here"}, nil)); got != c.hoards {
			t.Errorf("%+v: %v", c, got)
		}
		server.Close()
	}
}
