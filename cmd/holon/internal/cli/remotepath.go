package cli

import "strings"

// SplitRemotePath takes POD:PATH or SERVICE:PATH apart. What starts with . or / is local even if it has a colon.
func SplitRemotePath(word string) (remote, file string) {
	remote, file, ok := strings.Cut(word, ":")
	if !ok || strings.IndexAny(word, "./:") == 0 {
		return "", word
	}
	return remote, file
}
