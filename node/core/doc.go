// Package core is the brain of a node as a value that is stepped: it holds the records, believes in
// members, schedules, admits and restarts, and does no IO. Time, randomness and identity are arguments.
//
// Every event goes through Step, which returns a Ready: what must happen next, in field order. The
// shell (package node) or the seeded world (package testnet) performs it.
//
// Core itself only routes events, requests, frames and records. The state is in its parts, one
// package each under internal. A part reads only those before it, and learns of their changes from
// one journal. ARCHITECTURE.md#the-parts-of-the-core lists them in order.
package core
