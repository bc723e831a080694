// Package core is the brain of a node as a value that is stepped: it holds the
// records, believes in members, schedules, admits and restarts, and does no IO.
// Time, randomness and identity are arguments.
//
// Every event goes through Step, which returns a Ready: what must happen next,
// in field order. The shell (package node) or the seeded world (package testnet)
// performs it. Who owns what, one file each:
//
//	records.go   the Replica (node/core/replica)          what changed, what follows from it
//	members.go   members, SWIM, the view                  who is there
//	status.go    class B: own and others' node status     what is seen
//	index.go     records decoded for planning             nodes, workloads, slots
//	schedule.go  election by rank, placement, rollout     what shall be
//	runner.go    runs and orders; beside it wants.go, admission.go
//	             and orphans.go                           what runs here
//	ask.go       requests of users                        acknowledged when durable
//	derive.go    API objects made from the above          never stored
//	sheet.go     what each slot adds to those objects
//	changes.go   what follows from a change               what settle has to do
package core
