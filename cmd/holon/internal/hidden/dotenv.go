package hidden

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
)

var lineOf = regexp.MustCompile(`line \d+`)

// OfEnvFile words an error of the library that reads env files anew. Its own words quote the line, and so a password.
func OfEnvFile(path string, text []byte, err error) error {
	var missing *template.MissingRequiredError
	var invalid *template.InvalidTemplateError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &missing):
		return fmt.Errorf("%s: %w", path, missing)
	case errors.As(err, &invalid):
		before, _, _ := strings.Cut(string(text), invalid.Template)
		return fmt.Errorf("%s: line %d: a value has a $ that begins no variable; put it in single quotes, or write $$", path, strings.Count(before, "\n")+1)
	}
	_, open, unterminated := strings.Cut(err.Error(), "unterminated quoted value ")
	if before, _, found := strings.Cut(string(text), open); unterminated && found { // the library names the file's last line
		return fmt.Errorf("%s: line %d: a quote is not closed", path, strings.Count(before, "\n")+1)
	}
	return fmt.Errorf("%s: %s is not NAME=VALUE", path, cmp.Or(lineOf.FindString(err.Error()), "a line"))
}
