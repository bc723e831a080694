// Package core is the brain of a node as a value that is stepped: it holds the records, believes in
// members, schedules, admits and restarts, and does no IO. Time, randomness and identity are arguments.
//
// Every event goes through Step, which returns a Ready: what must happen next, in field order. The
// shell (package node) or the seeded world (package testnet) performs it.
//
// Core itself only routes events, requests, frames and records. The state is in its parts, one
// package each under internal, which run in this order and read only those before them:
//
//	roster     members, liveness, the majority, and what each node says of itself
//	catalog    workloads, slots, revisions and Nodes, decoded
//	gc         finalizers, owners, and what deleted workloads leave behind
//	storage    claims, and where their data is
//	plan       where slots go, and what else has to be written
//	run        what runs on this node
//	show       Pods, and the statuses of API objects
//	services   addresses and endpoints of Services, and the pod network
//	scale      autoscalers
//	snapshots  this node's files of Snapshots
//	report     this node's own status, and the View
//
// A part notes its changes in one journal (step.Journal), and the parts after it read that to keep
// their own lists of work. Package workload has the differences between the kinds of workload,
// package move the requests that move pods, and package frame the table of frames.
package core
