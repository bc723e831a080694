package real

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holon/testnet/live/hosts"
)

const (
	ledgerPort = 30432 // of the Services in testdata/replicated
	// A client gives up after so long, since a host that has lost its power says nothing.
	commitPatience = 5 * time.Second
	commitPause    = 50 * time.Millisecond
	knockEvery     = 200 * time.Millisecond
)

// ledger inserts numbers into a database through its Service, and remembers which commits were acknowledged.
// It writes from a machine that never fails, through all nodes at once, so it hears both sides of a split.
type ledger struct {
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	doors   []string
	speak   dialect
	pause   time.Duration // between the commits of a writer
	writers sync.WaitGroup
	broken  atomic.Int64 // commits that a writer has sent in vain

	mu     sync.Mutex
	sent   int
	acked  []int
	newest int // of acked
	failed error
}

// A dialect begins a session, in which a query returns rows of one column.
type (
	dialect func(net.Conn) (session, error)
	session func(sql string) ([]string, error)
)

func newLedger(t *testing.T, from *hosts.Host, nodes []*hosts.Host, speak dialect) *ledger {
	l := &ledger{dial: from.Dial, speak: speak, pause: commitPause}
	for _, h := range nodes {
		l.doors = append(l.doors, netip.AddrPortFrom(h.Address(), ledgerPort).String())
	}
	t.Cleanup(l.writers.Wait)
	return l
}

// connect runs one session, each query of which may take so long.
func (l *ledger) connect(ctx context.Context, door string, limit time.Duration, do func(session) error) error {
	dialing, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := l.dial(dialing, "tcp", door)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	conn.SetDeadline(time.Now().Add(min(limit, commitPatience)))
	query, err := l.speak(conn)
	if err != nil {
		return err
	}
	return do(func(sql string) ([]string, error) {
		conn.SetDeadline(time.Now().Add(limit))
		return query(sql)
	})
}

// query asks through the first node that answers.
func (l *ledger) query(ctx context.Context, sql string) (rows []string, err error) {
	for _, door := range l.doors {
		problem := l.connect(ctx, door, 4*commitPatience, func(query session) (err error) {
			rows, err = query(sql)
			return err
		})
		if problem == nil {
			return rows, nil
		}
		err = errors.Join(err, problem)
	}
	return nil, err
}

func (l *ledger) commit(query session) error {
	l.mu.Lock()
	l.sent++
	n := l.sent
	l.mu.Unlock()
	_, err := query(fmt.Sprintf("INSERT INTO ledger VALUES (%d)", n))
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.acked, l.newest = append(l.acked, n), max(l.newest, n)
	}
	return err
}

// write commits through every node until ctx ends.
func (l *ledger) write(ctx context.Context) {
	for _, door := range l.doors {
		l.writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(knockEvery) {
				err := l.connect(ctx, door, commitPatience, func(query session) error {
					for ; ; time.Sleep(l.pause) {
						if err := l.commit(query); err != nil {
							l.broken.Add(1)
							return err
						}
					}
				})
				l.mu.Lock()
				l.failed = err
				l.mu.Unlock()
			}
		})
	}
}

// awaitCommit returns once a commit that was sent after the call is acknowledged. It keeps trying new connections meanwhile,
// so that the time until then does not depend on when the writers give up theirs.
func (l *ledger) awaitCommit(ctx context.Context) error {
	l.mu.Lock()
	before := l.sent
	l.mu.Unlock()
	var knocks sync.WaitGroup
	defer knocks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for i, knocked := 0, time.Now(); ; time.Sleep(commitPause / 2) {
		l.mu.Lock()
		newest, failed := l.newest, l.failed
		l.mu.Unlock()
		switch {
		case newest > before:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("no commit is acknowledged: %w; a writer's last error: %v", context.Cause(ctx), failed)
		case time.Since(knocked) >= knockEvery:
			door := l.doors[i%len(l.doors)]
			i, knocked = i+1, time.Now()
			knocks.Go(func() { l.connect(ctx, door, commitPatience, l.commit) })
		}
	}
}

func (l *ledger) acknowledged() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acked)
}

// forgive forgets some commits whose loss a user has agreed to.
func (l *ledger) forgive(lost []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked = slices.DeleteFunc(l.acked, func(n int) bool { return slices.Contains(lost, n) })
}

// missing lists the acknowledged commits that the database does not have.
func (l *ledger) missing(ctx context.Context) ([]int, error) {
	acked := l.acknowledged()
	runs, err := l.query(ctx, "SELECT min(n) || ' ' || max(n) FROM (SELECT n, n - row_number() OVER (ORDER BY n) AS run FROM ledger) AS numbers GROUP BY run")
	if err != nil {
		return nil, err
	}
	stored := map[int]bool{}
	for _, run := range runs {
		var from, to int
		if _, err := fmt.Sscan(run, &from, &to); err != nil {
			return nil, fmt.Errorf("the row %q: %w", run, err)
		}
		for n := from; n <= to; n++ {
			stored[n] = true
		}
	}
	return slices.DeleteFunc(acked, func(n int) bool { return stored[n] }), nil
}

// sqlite talks to `sqlite3 -bail`, which ends at the first error.
func sqlite(conn net.Conn) (session, error) {
	lines := bufio.NewScanner(conn)
	query := func(sql string) (rows []string, err error) {
		if _, err := fmt.Fprintf(conn, "%s;\nSELECT 'done';\n", sql); err != nil {
			return nil, err
		}
		for lines.Scan() {
			if lines.Text() == "done" {
				return rows, nil
			}
			rows = append(rows, lines.Text())
		}
		return nil, fmt.Errorf("sqlite3 has ended after %.200q: %v", rows, lines.Err())
	}
	_, err := query(".timeout 4000\nPRAGMA synchronous = FULL")
	return query, err
}

// postgres speaks the simple queries of PostgreSQL's protocol to a server that asks for no password.
func postgres(conn net.Conn) (session, error) { return postgresWith(conn, "") }

// postgresWith sends a password if the server asks for one in clear text.
func postgresWith(conn net.Conn, password string) (session, error) {
	in := bufio.NewReader(conn)
	var ask func(kind, text string) ([]string, error)
	ask = func(kind, text string) (rows []string, err error) {
		if _, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(text))), text...)); err != nil {
			return nil, err
		}
		for {
			var head [5]byte
			if _, err := io.ReadFull(in, head[:]); err != nil {
				return nil, err
			}
			body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
			if _, err := io.ReadFull(in, body); err != nil {
				return nil, err
			}
			switch head[0] {
			case 'D': // after the number of columns and the length of the first
				rows = append(rows, string(body[6:]))
			case 'E':
				return nil, errors.New(strings.ReplaceAll(string(body), "\x00", " "))
			case 'R':
				if string(body) == "\x00\x00\x00\x03" {
					return ask("p", password+"\x00")
				}
			case 'Z':
				return rows, nil
			}
		}
	}
	_, err := ask("", "\x00\x03\x00\x00user\x00www-data\x00database\x00postgres\x00\x00")
	return func(sql string) ([]string, error) { return ask("Q", sql+"\x00") }, err
}
