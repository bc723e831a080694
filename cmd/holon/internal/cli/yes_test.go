package cli

import (
	"context"
	"io"
	"strings"
	"testing"

	"holon/cmd/holon/client"
)

func TestALateYesCountsOnlyForWhatWasAsked(t *testing.T) {
	for after, counts := range map[string]bool{"on n1": true, "on n2": false} {
		in := strings.NewReader("y\n")
		q := Question{Basis: func(context.Context) (string, error) {
			if in.Len() > 0 {
				return "on n1", nil
			}
			return after, nil
		}}
		if err := q.put(t.Context(), &client.App{In: in, Err: io.Discard}); (err == nil) != counts {
			t.Errorf("with the data %s: %v", after, err)
		}
	}
}
