package kinds

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var secretColumns = []metav1.TableColumnDefinition{nameColumn, column("Type"), column("Data"), column("Age")}

func secretRow(s *corev1.Secret) []any {
	return []any{s.Name, string(s.Type), int64(len(s.Data)), age(s.CreationTimestamp)}
}

// adviseOnSecrets warns of secrets that a command line would show to every user
// of the node.
func adviseOnSecrets(spec *corev1.PodSpec, at string) []string {
	var advice []string
	for i := range spec.InitContainers {
		advice = append(advice, adviseOnCommand(&spec.InitContainers[i], fmt.Sprintf("%s.initContainers[%d]", at, i))...)
	}
	for i := range spec.Containers {
		advice = append(advice, adviseOnCommand(&spec.Containers[i], fmt.Sprintf("%s.containers[%d]", at, i))...)
	}
	return advice
}

func adviseOnCommand(c *corev1.Container, at string) (advice []string) {
	for _, e := range c.Env {
		if e.ValueFrom == nil || e.ValueFrom.SecretKeyRef == nil {
			continue
		}
		for _, arg := range append(append([]string{}, c.Command...), c.Args...) {
			if strings.Contains(arg, "$("+e.Name+")") {
				advice = append(advice, fmt.Sprintf(
					"%s: $(%s) is a Secret's value: on a command line every user of the node can read it; let the program take it from its environment or a file", at, e.Name))
				break
			}
		}
	}
	return advice
}
