// Package testnet is the deterministic world: many cores in one goroutine, with a seeded network (loss, delay, reordering,
// duplicates, partitions, and thin links), disks that lose what was not synced, and simulated container hosts. One seed and
// one commit are one run: a history that breaks a rule is printed with its seed, and happens again with
//
//	go test ./testnet -run TestHistories -v -seed=N
//
// A history has faults first and then calm, in which every live node must agree and every wanted slot must run exactly once; at
// last every workload is deleted and nothing may be left. Its nodes vote and have the shipped defaults, as real ones do, and it
// plays a mix of features that is drawn from its seed. The flag -features=volumes,backups asks for a given mix.
//
// A feature is a value (feature.go): its set-up, operations, faults and checks, and the counts that must rise. It stands at the top
// of its file, above the type that has its state and its rules (cast.go lists those). To add one, write such a file and list it in
// both places. The rules that need no world are in testnet/check. Where a rule does not hold for one workload or pod, it gets an
// excuse (excuses.go), and each run prints how many there were.
package testnet
