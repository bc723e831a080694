package source

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"holon/cmd/holon/internal/hidden"
)

// What a node says about a followed project is read by people who may not read its variables.
func TestMessagesForOthersQuoteNoVariable(t *testing.T) {
	const password = "madeUpWord42"
	for name, c := range map[string]struct{ service, env, want string }{
		"a quote that is not closed": {"env_file: .env", "A=1\nP=\"" + password + "\nB=2\n", "line 2: a quote is not closed"},
		"a line without a name":      {"env_file: .env", "A=1\n" + password + "!\n", "line 2 is not NAME=VALUE"},
		"a brace that is not closed": {"env_file: .env", "P=a${" + password + "\n", "line 1: a value has a $"},
		"a dollar sign in a value":   {"env_file: .env", "P=a$" + password + "\n", "named variable in .env"},
		"a value in the wrong field": {`ports: ["${P}:80"]`, "P=" + password + "\n", "${P}"},
		"a value that is no number":  {`cpus: "${P}"`, "P=" + password + "\n", "${P}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := os.WriteFile(".env", []byte(c.env), 0o600); err != nil {
				t.Fatal(err)
			}
			var said strings.Builder
			values, text := &hidden.Values{}, "services: {db: {image: db, "+c.service+"}}"
			_, err := Load(hidden.With(t.Context(), values), []File{{"compose.yaml", []byte(text)}}, Options{
				Name:   "shop",
				Warn:   func(text string) { _, _ = fmt.Fprintln(values.Writer(&said), text) },
				Decode: func(_ string, data []byte) ([]byte, error) { return data, nil },
			})
			if got := fmt.Sprint(said.String(), values.Error(err)); strings.Contains(got, password) || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q and not the password", got, c.want)
			}
		})
	}
}
