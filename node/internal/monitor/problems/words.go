package problems

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"holon/node/api/cache"
)

const (
	namedMax = 4   // things that one text names
	quoteMax = 400 // bytes that it takes over from a message
)

// some names the first few.
func some(names []string) string {
	if more := len(names) - namedMax; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namedMax], ", "), more)
	}
	return strings.Join(names, ", ")
}

// quote makes one bounded line of a message.
func quote(message string) string {
	if len(message) > quoteMax {
		message = strings.ToValidUTF8(message[:quoteMax], "") + "..."
	}
	return strings.Join(strings.Fields(message), " ")
}

// sentence ends a message with a full stop, and begins it with a capital unless its first word may be a name.
func sentence(message string) string {
	switch first, _, _ := strings.Cut(message, " "); first {
	case "":
		return ""
	case "the", "it", "its", "no", "a", "less", "other", "another", "home", "stopped,", "nobody", "pods", "each", "to":
		message = strings.ToUpper(message[:1]) + message[1:]
	}
	if strings.HasSuffix(message, ".") {
		return message
	}
	return message + "."
}

// command is a line for holon about something in a namespace. Names of objects need no quotes.
func command(namespace string, words ...string) string {
	if namespace != "" && namespace != "default" {
		words = append(words, "-n", namespace)
	}
	return "holon " + strings.Join(words, " ")
}

func idOf(k cache.Key) string {
	resource, _, _ := strings.Cut(k.Resource, ".")
	if k.Namespace == "" {
		return resource + "/" + k.Name
	}
	return resource + "/" + k.Namespace + "/" + k.Name
}

// timeOf is zero for what is no time.
func timeOf(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

// blame finds a broken node that a message names. The ID of its problem is empty if that is planned.
func (in *Input) blame(message string) (id string, found bool) {
	if len(in.broken) == 0 {
		return "", false
	}
	for word := range strings.FieldsFuncSeq(message, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;:()", r) }) {
		if id, found = in.broken[strings.TrimSuffix(word, ".")]; found {
			break
		}
	}
	return id, found
}
