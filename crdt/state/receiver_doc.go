package state

// SwaggerDoc is what `kubectl explain receiver` says.
func (Receiver) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "Receiver is a place that is told of the cluster's problems, or that expects its heartbeat. Whoever can write one learns of the problems in all namespaces, and can make nodes connect to any address.",
		"spec":   "Where messages go, and which.",
		"status": "What it was told.",
	}
}

// SwaggerDoc documents the fields.
func (ReceiverSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "ReceiverSpec says where messages go, and which.",
		"type":      "One of ntfy, email, slack, webhook and heartbeat. It cannot be changed.",
		"secretRef": "A Secret with the key url, and if needed password and ca.crt.",
		"after":     "How long a problem must last before it is told, and be gone before its end is. From 5s to 24h. Default: 2m.",
		"severity":  "The least severity that is told: critical, warning or notice. Default: warning.",
		"every":     "How often a heartbeat is sent. From 5s to 24h. Default: 1m.",
		"from":      "The sender of e-mail. Default: the first address of to.",
		"to":        "The addresses that get e-mail.",
	}
}

// SwaggerDoc documents the fields.
func (ReceiverStatus) SwaggerDoc() map[string]string {
	return map[string]string{"": "ReceiverStatus is written by the nodes that send.", "ledgers": "One for each node that has sent. 'holon notify ls' shows them merged."}
}

// SwaggerDoc documents the fields.
func (Ledger) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "Ledger is what a receiver was told, and what it has yet to be told.",
		"seen":    "The last change of each node that this ledger includes.",
		"told":    "The problems that the receiver knows of, and those that ended recently.",
		"queue":   "The messages that are not delivered yet, the oldest first.",
		"failing": "Set while nothing gets through.",
		"last":    "When a message was last delivered.",
	}
}

// SwaggerDoc documents the fields.
func (Edition) SwaggerDoc() map[string]string {
	return map[string]string{"": "Edition names one change to the ledgers.", "node": "The node that made it.", "seq": "Higher than that of every change that the node had seen."}
}

// SwaggerDoc documents the fields.
func (ToldProblem) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "ToldProblem is a problem that a receiver knows of.",
		"by":       "The change that wrote this.",
		"id":       "The problem's ID.",
		"severity": "The worst severity that was told.",
		"summary":  "What was told.",
		"node":     "The node that the problem is about, if any.",
		"causedBy": "The ID of the problem that it follows from.",
		"ended":    "Its end was told.",
		"returns":  "How often it came back soon after its end.",
	}
}

// SwaggerDoc documents the fields.
func (Notification) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "Notification is one message.",
		"by":        "The change that wrote it. That node's view is what it tells.",
		"time":      "When it was written.",
		"unreached": "Some of the members that were out of that node's reach.",
		"reached":   "How many members that node reached, with itself.",
		"members":   "How many members there were.",
		"items":     "What has changed, the worst first.",
		"moreBegan": "How many problems began or worsened that did not fit in.",
		"moreEnded": "How many problems ended that did not fit in.",
		"open":      "How many problems have been told and have not ended.",
		"dropped":   "How many messages before this one were dropped from a full queue.",
	}
}

// SwaggerDoc documents the fields.
func (ProblemNews) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "ProblemNews is what a message says of one problem.",
		"id":       "The problem's ID.",
		"change":   "One of began, worsened and ended.",
		"time":     "When it began or ended.",
		"severity": "One of critical, warning and notice.",
		"summary":  "One line that names the object.",
		"cause":    "Why it is so.",
		"next":     "What to do.",
		"command":  "A command that helps.",
		"causedBy": "The ID of the problem that it follows from.",
		"flapping": "It came back soon after its end, so its next end is told later.",
	}
}

// SwaggerDoc documents the fields.
func (DeliveryFailure) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "DeliveryFailure says that nothing gets through to a receiver, or not everything.", "by": "The change that wrote this.",
		"since": "The first failed attempt.", "error": "Why it failed.", "partial": "The last e-mail reached some addresses, and not others.",
	}
}
