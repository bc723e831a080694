package volume

import (
	"hash/fnv"

	"holon/node/disk/agent/internal/shm"
	"holon/node/disk/mirror"
)

// The files of a volume in the runtime directory.
const (
	cellsName  = "cells"
	ringName   = "ring"
	slotsName  = "slots"
	helperName = "helper" // locked while a helper runs
	failedName = "failed"

	cellsBytes = 4096
	ringBytes  = 4 << 20
)

// What a process leaves to its successor. These numbers are a format.
const (
	imageCell   = iota // a hash of the ID of the image that the next six are about
	leadsCell          // the term whose stream begins here and is alive; 0: none
	headCell           // of the log
	tailCell           //
	flushedCell        //
	termCell           // of a copy's place
	appliedCell        //
	mountCell          // a disk.Mount
	fittedCell         // the size to which the mounted file system has been grown
)

type cells struct{ shm.Memory }

// tieTo forgets the stream of another image.
func (c cells) tieTo(id string) {
	sum := fnv.New64a()
	sum.Write([]byte(id))
	if c.Cell(imageCell).Load() != sum.Sum64() {
		c.Cell(leadsCell).Store(0)
		c.Cell(termCell).Store(0)
		c.Cell(imageCell).Store(sum.Sum64())
	}
}

func (c cells) log(ring []byte) mirror.Log {
	return mirror.Log{Ring: ring, Head: c.Cell(headCell), Tail: c.Cell(tailCell), Flushed: c.Cell(flushedCell)}
}

func (c cells) place() mirror.Place {
	return mirror.Place{Term: c.Cell(termCell), Applied: c.Cell(appliedCell)}
}
