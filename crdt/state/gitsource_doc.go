package state

// SwaggerDoc is what `kubectl explain gitsource` says.
func (GitSource) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "GitSource is a git repository whose manifests and Compose files are applied at each new commit. Writing its spec takes the rights to impersonate its ServiceAccount and to get its Secret, and lets one make nodes connect to any address.",
		"spec":   "What is applied, and as whom.",
		"status": "What the nodes have found and applied.",
	}
}

// SwaggerDoc documents the fields.
func (GitSourceSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":                   "GitSourceSpec says what is applied, and as whom.",
		"url":                "https://HOST/PATH, USER@HOST:PATH, or a URL with ssh://, http:// or git://.",
		"branch":             "Default: the repository's own default branch.",
		"path":               "A directory or a file in the repository. Default: all of it.",
		"interval":           "How often the repository is asked. From 5s to 24h. Default: 1m.",
		"serviceAccountName": "The ServiceAccount, in this namespace, with whose rights objects are applied and pruned.",
		"envSecretName":      "A Secret in this namespace whose keys are variables of the Compose files. The account must be allowed to read it.",
		"secretName":         "A Secret in this namespace. For HTTPS: username, password and ca.crt, as needed. For SSH: ssh-privatekey and known_hosts.",
		"targetNamespace":    "As -n of 'holon apply'. Default: what each manifest says, or default; for a Compose project, its name.",
		"suspend":            "Nothing is fetched or applied.",
		"majorityOnly":       "Only a side of a split that has more than half of the members applies commits.",
		"sync":               "Any new text here has the repository asked and applied at once.",
		"rewind":             "Any new text here has the branch's head applied even if it is older than the last applied commit.",
		"prune":              "A commit, by 7 or more digits of its hash, that may prune most of what was applied. Without this, such a commit waits.",
		"commit":             "The full hash of the one commit to apply, instead of the branch's head. Once it is applied, the repository is not asked again.",
		"release":            "A release of this cluster's hub, whose orders set commit, values and prune. Nothing is applied before the first.",
		"values":             "Texts that replace ${NAME} in the strings of manifests, and are variables of the Compose files. At most 64, of 8 KiB together.",
		"valuesFrom":         "A ConfigMap in this namespace with more values. A change in it is applied. Those of values win.",
	}
}

// SwaggerDoc documents the fields.
func (GitSourceStatus) SwaggerDoc() map[string]string {
	return map[string]string{"": "GitSourceStatus is written by the nodes.", "nodes": "A report of each node that has had its turn. 'holon follow ls' shows them merged."}
}

// SwaggerDoc documents the fields.
func (GitReport) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "GitReport is what one node last found in the repository, and what it last applied.",
		"seq":     "Higher than that of every report that the node had seen.",
		"spec":    "A digest of the spec that reason and message are about.",
		"reason":  "Why the branch's head is not applied: GitMissing, FetchFailed, OlderCommit, ReadFailed, NoMajority or PruneWaits.",
		"message": "The same in words.",
		"waiting": "With PruneWaits, the commit that waits until spec.prune names it.",
		"run":     "What the node last applied.",
	}
}

// SwaggerDoc documents the fields.
func (GitRun) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "GitRun is one application of a commit.",
		"began":    "A logical time, higher than that of every run that the node had seen.",
		"ended":    "It writes no more.",
		"covers":   "The logical times of the other nodes' runs, as they were known at its beginning.",
		"line":     "A digest of url, branch, rewind and commit.",
		"spec":     "A digest of the spec that it went by.",
		"values":   "A digest of the values that it went by.",
		"commit":   "What it applies.",
		"time":     "When it began.",
		"complete": "Everything was applied.",
		"error":    "Why it failed.",
		"objects":  "How many objects it applied.",
		"unpruned": "How many removed objects it left, because its side of a split had no majority.",
		"warnings": "The first warnings that 'holon apply' would have printed.",
	}
}

// SwaggerDoc documents the fields.
func (GitCommit) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "GitCommit is a commit.", "id": "Its hash.", "subject": "The first line of its message.",
		"time": "The committer's time, in seconds since 1970.", "ancestors": "The short hashes of its nearest ancestors.",
	}
}
