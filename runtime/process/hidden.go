package process

import (
	"strings"

	"holon/runtime"
)

// splitSecrets parts variables in two: those that a file may hold, and the values
// of Secrets. Of two variables with one name the later wins, as in Resolve.
func splitSecrets(c runtime.Container, env []string) (open, secrets []string) {
	secret := map[string]bool{}
	for _, e := range c.Env {
		secret[e.Name] = e.Secret
	}
	for _, variable := range env {
		if name, _, _ := strings.Cut(variable, "="); secret[name] {
			secrets = append(secrets, variable)
		} else {
			open = append(open, variable)
		}
	}
	return open, secrets
}
