package holonv1

// BackupAccess is all that a place of backups is opened with. Secret has the keys of a BackupTarget's Secret.
type BackupAccess struct {
	URL     string            `json:"url"`
	HostKey string            `json:"hostKey,omitempty"`
	Secret  map[string][]byte `json:"secret,omitempty"`
}

// BackupPlace is what a URL stands for.
type BackupPlace struct {
	URL string `json:"url"` // in its usual spelling
	// Name is the node, the bucket or the SFTP server.
	Name string `json:"name"`
	// HostKey is what an SFTP server presents now. Nobody has vouched for it.
	HostKey     string `json:"hostKey,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
}

// BackupProbe is what was found at a place that can be written to, or that is full of this cluster's backups.
type BackupProbe struct {
	// Used says that this cluster has backups there, and WrongPassword that the password does not open them.
	Used          bool `json:"used,omitempty"`
	WrongPassword bool `json:"wrongPassword,omitempty"`
	// Lost says that a BackupTarget has made backups there, and that they are gone.
	Lost bool `json:"lost,omitempty"`
	// Others counts the other clusters that have backups there.
	Others int `json:"others,omitempty"`
	// Full says that the place has no room, and Versioned that it keeps what is removed from it for ever.
	Full      bool `json:"full,omitempty"`
	Versioned bool `json:"versioned,omitempty"`
}

// BackupCheck asks that this cluster's backups at a BackupTarget are read back: all, or those of one claim.
type BackupCheck struct {
	Target    string `json:"target"`
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
	// ForgetDamaged also removes the backups that cannot be restored whole.
	ForgetDamaged bool `json:"forgetDamaged,omitempty"`
}

// BackupChecked is how far the check of one repository has come. Without a Claim it is that of the cluster's objects.
type BackupChecked struct {
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
	ClaimUID  string `json:"claimUID,omitempty"`
	Read      int64  `json:"read"`
	Total     int64  `json:"total"`
	Ended     bool   `json:"ended,omitempty"`
	Backups   int    `json:"backups,omitempty"`
	Problem   string `json:"problem,omitempty"`
	Forgotten int    `json:"forgotten,omitempty"`
}

// BackupCheckLine is one line of the answer to a BackupCheck: some with Repository, then one with Done or Error.
type BackupCheckLine struct {
	Repository *BackupChecked `json:"repository,omitempty"`
	Done       bool           `json:"done,omitempty"`
	Error      string         `json:"error,omitempty"`
}

// BackupProgress is how much of a claim a node has been through, in the pass that is under way. It is empty between backups.
type BackupProgress struct {
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
	Bytes     int64  `json:"bytes"`
}
