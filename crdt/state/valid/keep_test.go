package valid

import "testing"

func TestAWaitIsShownRoundedDown(t *testing.T) {
	for text, want := range map[string]string{
		"0": "0s", "40.9s": "40s", "10m": "10m", "90s": "1m", "23h59m59s": "23h59m", "24h": "24h", "20h10m": "20h10m",
	} {
		if keep, err := ParseKeep(text); err != nil || FormatKeep(keep) != want {
			t.Errorf("%s: %q, %v; want %q", text, FormatKeep(keep), err, want)
		}
	}
	for _, text := range []string{"", "24", "1d", "-1s", "8761h"} {
		if _, err := ParseKeep(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
