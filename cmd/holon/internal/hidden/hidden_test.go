package hidden

import (
	"testing"

	"github.com/compose-spec/compose-go/v2/dotenv"
)

func TestErrorsOfEnvFilesQuoteNothing(t *testing.T) {
	for line, want := range map[string]string{
		`PASSWORD="hunter2`:    ".env: line 2: a quote is not closed",
		`PASSWORD hunter2!`:    ".env: line 2 is not NAME=VALUE",
		`hunter2 here=1`:       ".env: line 2 is not NAME=VALUE",
		`PASSWORD=hunter2${ !`: ".env: line 2: a value has a $ that begins no variable; put it in single quotes, or write $$",
	} {
		text := []byte("A=1\n" + line + "\nB=2\n")
		_, err := dotenv.UnmarshalBytesWithLookup(text, nil)
		if got := OfEnvFile(".env", text, err); got == nil || got.Error() != want {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestValuesAreHiddenAlsoWhereTheyAreQuoted(t *testing.T) {
	var v Values
	v.Note("hunter", "${SHORT}")
	v.Note(`hunter"2`, "${LONG}")
	v.Note("80", "${PORT}")
	const text = `port 8080: "hunter\"2", hunter"2 or hunter; yaml: unknown anchor 'hunter3' referenced`
	if got, want := v.Hide(text), `port 8080: "${LONG}", ${LONG} or ${SHORT}; yaml: a value begins with * and is not in quotes`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
