package valid

import (
	"strings"
	"testing"
	"time"
)

func TestReplicaPolicies(t *testing.T) {
	usual := ReplicaPolicy{Copies: 2, MinCopies: 1, Failover: FailoverSafe, Delay: 10 * time.Second}
	for given, want := range map[string]struct {
		policy  ReplicaPolicy
		refusal string
	}{
		"": {usual, ""},
		"copies=3 minCopies=3 failover=manual stand-in-delay=2s": {ReplicaPolicy{3, 3, false, FailoverManual, 2 * time.Second}, ""},
		"mode=async failover=lossy":                              {ReplicaPolicy{2, 1, true, FailoverLossy, usual.Delay}, ""},
		"copies=0":                                               {usual, "from 1 to 3"},
		"copies=two":                                             {usual, "from 1 to 3"},
		"minCopies=3":                                            {usual, "that of the copies, 2"},
		"mode=async minCopies=2":                                 {ReplicaPolicy{2, 1, true, FailoverSafe, usual.Delay}, "no write waits"},
		"mode=Sync":                                              {usual, "sync or async"},
		"failover=":                                              {usual, "safe, lossy or manual"},
		"stand-in-delay=1s":                                      {usual, "from 2s"},
	} {
		annotations := map[string]string{}
		for pair := range strings.FieldsSeq(given) {
			name, value, _ := strings.Cut(pair, "=")
			annotations[ParameterPrefix+name] = value
		}
		got, errs := ParseReplicaPolicy(annotations, nil)
		if got != want.policy || (len(errs) > 0) != (want.refusal != "") || len(errs) > 0 && !strings.Contains(errs[0].Error(), want.refusal) {
			t.Errorf("%q gives %+v and %v", given, got, errs)
		}
	}
}
