package differential

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// answer is what two servers should agree on, by field. answers are those of a script, by step.
type (
	answer  map[string]string
	answers map[string]answer
)

// remark is the field of an error's message, which helps to understand a difference and is none itself.
const remark = "remark"

var (
	// varying fields only have to be there.
	varying = regexp.MustCompile(`\.(uid|resourceVersion|continue|\w+Timestamp|time|lastTransitionTime|clusterIP|clusterIPs\[0]|nodePort)$`)
	// wording is each server's own.
	wording = regexp.MustCompile(`^\.(message|details\.causes\[.*]\.message|columnDefinitions.*\.description|resources.*\.storageVersionHash)$`)
	// inPieces are left in one line.
	inPieces = regexp.MustCompile(`\.(fieldsV1|schema|verbs|rules)$`)
)

func answerOf(r *reply, st *step, mask *strings.Replacer) answer {
	a := answer{}
	var body any
	if err := json.Unmarshal([]byte(mask.Replace(string(r.body))), &body); err == nil {
		a.add("", body)
	}
	aboutTheRuntime := func(text string) bool { return strings.Contains(text, "plain host processes") }
	for i, text := range slices.DeleteFunc(r.warnings, aboutTheRuntime) {
		a[fmt.Sprintf("warning[%d]", i)] = text
	}
	message := a[".message"]
	maps.DeleteFunc(a, func(field, _ string) bool {
		wanted := len(st.Only) == 0 || slices.ContainsFunc(st.Only, func(prefix string) bool { return strings.HasPrefix(field, prefix) })
		return !wanted || wording.MatchString(field) || !st.Owners && strings.Contains(field, ".managedFields")
	})
	a["code"], a[remark] = fmt.Sprint(r.code), message
	return a
}

func (a answer) add(path string, value any) {
	fields, _ := value.(map[string]any)
	items, _ := value.([]any)
	switch {
	case varying.MatchString(path) && value != nil && value != "":
		a[path] = "some"
	case len(fields)+len(items) == 0 || inPieces.MatchString(path):
		text, _ := json.Marshal(value) // it has come from JSON
		a[path] = string(text)
	default:
		for name, field := range fields {
			a.add(path+"."+name, field)
		}
		for i, item := range items {
			a.add(path+"["+nameOf(path, i, item)+"]", item)
		}
	}
}

// unordered are the lists whose order means nothing, and the fields that name their items.
var unordered = map[string][]string{
	"conditions": {"type"}, "managedFields": {"manager", "operation", "subresource"}, "causes": {"field", "reason"}, "resources": {"name"},
}

func nameOf(path string, index int, item any) string {
	fields, _ := item.(map[string]any)
	var name []string
	for _, key := range unordered[path[strings.LastIndex(path, ".")+1:]] {
		if text, has := fields[key].(string); has {
			name = append(name, text)
		}
	}
	if name == nil {
		return fmt.Sprint(index)
	}
	return strings.Join(name, ",")
}
