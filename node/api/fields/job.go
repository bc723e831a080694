package fields

// jobRules classify batchv1.JobSpec.
var jobRules = rules{
	honoured: []string{
		"parallelism", "completions", "completionMode", "backoffLimit", "activeDeadlineSeconds", "ttlSecondsAfterFinished",
		"suspend", "template", "template.metadata", "template.spec", "backoffLimitPerIndex", "maxFailedIndexes",
		"podFailurePolicy", "podFailurePolicy.rules", "successPolicy", "successPolicy.rules",
	},
	filled: []string{"selector"},
	warned: map[string]string{
		"podReplacementPolicy": "a pod is replaced once it has failed; pods that are terminating are not counted",
	},
	refused: map[string]string{
		"manualSelector": "holon generates the selector of a Job; remove the field",
		"managedBy":      "holon runs every Job itself; remove the field",
	},
	harmless: map[string][]any{"podReplacementPolicy": {"TerminatingOrFailed"}, "manualSelector": {false}},
}

var Job = merged(
	typeRules.at(""), metadataRules.at("metadata"), jobRules.at("spec"),
	templateMetadataRules.at("spec.template.metadata"), templateSpec,
)

// cronJobRules classify batchv1.CronJobSpec, but for the Job in it.
var cronJobRules = rules{
	honoured: []string{
		"schedule", "timeZone", "startingDeadlineSeconds", "concurrencyPolicy", "suspend", "successfulJobsHistoryLimit",
		"failedJobsHistoryLimit", "jobTemplate", "jobTemplate.metadata", "jobTemplate.spec",
	},
}

var CronJob = merged(
	typeRules.at(""), metadataRules.at("metadata"), cronJobRules.at("spec"),
	templateMetadataRules.at("spec.jobTemplate.metadata"), jobRules.at("spec.jobTemplate.spec"),
	templateMetadataRules.at("spec.jobTemplate.spec.template.metadata"), podSpecTable("spec.jobTemplate.spec.template.spec"),
)
