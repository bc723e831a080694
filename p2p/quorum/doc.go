// Package quorum keeps named registers on a few voters, and grants leases on them. It is a state machine: it does no I/O,
// reads no clock, and knows nothing of what the registers mean.
//
// Each register is one instance of Paxos whose value can be rewritten (CASPaxos). All of them share one Config. Comments
// cite these rules:
//
//	R1   A ballot is an Era, a round and a nonce that is drawn at every start. No ballot is used for two values.
//	R2   Quorums come from a Config that is known to be chosen. The voters choose its successor in a register of their own.
//	R3   While voters change, every round needs a majority of both the old and the new ones.
//	R4   A change has three steps: choose the joint Config, copy all registers to the new voters, choose the new Config.
//	R5   A voter takes a newer Config from anybody, and ignores what was sent under an older one. It is a node and its
//	     database, and answers only once its state is on disk.
//	R6   A voter refuses everybody but the holder until the term has passed since it last heard of the lease. A restart, or
//	     getting the lease by a copy, counts as hearing of it.
//	R7   A renewal only restarts that timer, so it needs no disk. The holder counts from before it asked.
//	R8   The holder gives up after nine tenths of the term. The next lease has a greater fence.
//	R9   A round first asks without changing anything, so a candidate does not disturb a healthy holder.
//	R10  A recovery begins a new generation, in which all registers are empty and fences are greater. No lease is granted
//	     until the longest term has passed.
//	R11  A node knows the Config from its own disk, and from every message.
//
// So two leases on a name never overlap as long as no clock runs more than 5 % fast or slow.
package quorum
