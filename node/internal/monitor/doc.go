// Package monitor builds the parts that say how a cluster is. explain answers for status, why and the console's view, with
// the problems that package problems finds. usage keeps a day's history, and metrics serves Prometheus. notify sends to
// Receivers what alerts decides.
package monitor
