package source

import (
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"
)

// Any env file and any value of a Compose file give an error or text of a bounded size, and a variable's value stays text.
func FuzzVariables(f *testing.F) {
	f.Add("A=1\nexport B=\"$A ${C:-x}\\n\" # note\r\nC='$$'\nD", "${A:+${B}} $C ${E-${A:?unset}} $$")
	f.Add("A=${A}${A}\rB: 'two\nlines'", "${A:-{}} ${")
	defer logrus.SetFormatter(logrus.StandardLogger().Formatter)
	logrus.SetFormatter(warnings(func(string) {}))
	f.Fuzz(func(t *testing.T, envFile, value string) {
		r := &reader{Options: Options{
			Instead: func(string) ([]byte, bool) { return []byte(envFile), true }, Borrowed: func(string) {},
			Decode: func(_ string, data []byte) ([]byte, error) { return data, nil },
		}}
		variables, _ := r.readDotEnv([]string{"absent.env"}, nil) // a file that is refused sets none
		if got, err := r.substitute(value, variables.Resolve); err == nil && len(got) > len(value)+expandedBytesMax {
			t.Errorf("%d bytes became %d", len(value), len(got))
		}
		if value == "" || checkReferences(value) != nil {
			return
		}
		for _, written := range []string{"$V", "${V}", "${V:-other}", "${UNSET:-${V}}", strings.ReplaceAll(value, "$", "$$")} {
			if got, err := new(reader).substitute(written, types.Mapping{"V": value}.Resolve); err != nil || got != value {
				t.Errorf("%q is %q, want %q: %v", written, got, value, err)
			}
		}
	})
}
