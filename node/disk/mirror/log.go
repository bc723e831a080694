package mirror

// Log is the recent part of a term's stream, in memory that outlives the process. A position counts its bytes, from 1.
// A new term needs Cells that are 0. Ring has to hold at least two records of the greatest size.
type Log struct {
	Ring []byte
	// Head is where the next record goes, Tail the first position that has not been overwritten, and Flushed the end of the last flush.
	Head, Tail, Flushed Cell
}

// add appends a record. Tail moves first and Head last, so a kill in between leaves the log as it was, but shorter.
func (l *Log) add(header, data []byte) (end uint64) {
	at := l.Head.Load()
	end = at + uint64(len(header)+len(data))
	if size := uint64(len(l.Ring)); end > l.Tail.Load()+size {
		l.Tail.Store(end - size)
	}
	l.put(at, header)
	l.put(at+uint64(len(header)), data)
	l.Head.Store(end)
	return end
}

func (l *Log) put(at uint64, p []byte) {
	n := copy(l.Ring[at%uint64(len(l.Ring)):], p)
	copy(l.Ring, p[n:])
}

func (l *Log) get(at uint64, p []byte) {
	n := copy(p, l.Ring[at%uint64(len(l.Ring)):])
	copy(p[n:], l.Ring)
}

// records copies as many whole records as fit into the capacity of buf.
func (l *Log) records(from uint64, buf []byte) []byte {
	var header [4]byte
	n := 0
	for head := l.Head.Load(); from+uint64(n) < head; {
		if l.get(from+uint64(n), header[:]); n+Length(header[:]) > cap(buf) {
			break
		}
		n += Length(header[:])
	}
	l.get(from, buf[:n])
	return buf[:n]
}

// holds reports whether the stream can go on from a position.
func (l *Log) holds(at uint64) bool { return at >= l.Tail.Load() && at <= l.Head.Load() }
