// Package hidden keeps the values of variables out of messages that other people read. What a node says about a followed repository
// goes into Events and to every receiver, while its variables are a Secret.
package hidden

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// shortest is the least length of a value that is hidden. Shorter ones would be found in every other word.
const shortest = 4

// Values are those that a run has met. The zero value is ready for use.
type Values struct {
	mu    sync.Mutex
	stand map[string]string // what stands in for each
}

type key struct{}

// With has all that a command reads noted in v.
func With(ctx context.Context, v *Values) context.Context { return context.WithValue(ctx, key{}, v) }

// In is nil if the messages of a command are for its own user.
func In(ctx context.Context) *Values {
	v, _ := ctx.Value(key{}).(*Values)
	return v
}

// Note has a value replaced by other words from now on. v may be nil.
func (v *Values) Note(value, instead string) {
	if v == nil || len(value) < shortest {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.stand == nil {
		v.stand = map[string]string{}
	}
	v.stand[value] = instead
}

// anchor is how YAML complains of a password that begins with a star.
var anchor = regexp.MustCompile(`unknown anchor '.*' referenced`)

// Hide replaces the values in a text, the longest first.
func (v *Values) Hide(text string) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	var pairs []string
	for _, value := range slices.SortedFunc(maps.Keys(v.stand), func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) }) {
		quoted := strconv.Quote(value)
		pairs = append(pairs, value, v.stand[value], quoted[1:len(quoted)-1], v.stand[value])
	}
	return anchor.ReplaceAllString(strings.NewReplacer(pairs...).Replace(text), "a value begins with * and is not in quotes")
}

// Error is err without the values; nil stays nil.
func (v *Values) Error(err error) error {
	if err == nil || v.Hide(err.Error()) == err.Error() {
		return err
	}
	return errors.New(v.Hide(err.Error()))
}

// Writer hides the values in each message that is written.
func (v *Values) Writer(w io.Writer) io.Writer { return writer{v, w} }

type writer struct {
	values *Values
	to     io.Writer
}

func (w writer) Write(message []byte) (int, error) {
	_, err := io.WriteString(w.to, w.values.Hide(string(message)))
	return len(message), err
}
