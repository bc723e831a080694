package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"holon/node/api/holonv1"
	"holon/node/api/rbac"
)

// Bounds of the record.
const (
	fileMax    = 2 << 20 // an account has one file that grows to this, and the one before
	accountMax = 2 * fileMax
	keptMax    = 64 << 20 // all files
	blockBytes = 4 << 10  // that a file counts as at least
	pendingMax = 4096     // entries of one account that wait for the disk
	// gather is how long entries are collected for one write, which spares an SD card.
	gather = time.Second

	older = ".1"
)

// Log is one node's record.
type Log struct {
	dir, node string
	now       func() time.Time
	log       *slog.Logger
	news      chan struct{}

	mu      sync.Mutex
	pending map[string][]holonv1.AuditEntry // by account
	missed  map[string]int

	disk    sync.Mutex // held while files are written or read
	failing bool
}

func newLog(dir, node string, now func() time.Time, log *slog.Logger) *Log {
	return &Log{dir: dir, node: node, now: now, log: log, news: make(chan struct{}, 1), pending: map[string][]holonv1.AuditEntry{}, missed: map[string]int{}}
}

// accountOf names the file of an entry. Anybody can make up names of ServiceAccounts, so those of a namespace share one. Refusals
// have their own, since a program that lacks a right asks again for ever.
func accountOf(e *holonv1.AuditEntry) string {
	who := cmp.Or(e.By, e.User)
	if rest, is := strings.CutPrefix(who, rbac.AccountPrefix); is {
		namespace, _, _ := strings.Cut(rest, ":")
		who = rbac.AccountPrefix + namespace
	}
	sum := sha256.Sum256([]byte(who))
	if refused(e) {
		return hex.EncodeToString(sum[:8]) + "-refused"
	}
	return hex.EncodeToString(sum[:8])
}

// Audit implements api.Auditor.
func (l *Log) Audit(e holonv1.AuditEntry) {
	e.Time, e.Node = l.now().UTC().Truncate(time.Millisecond), l.node
	account := accountOf(&e)
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending[account]) == pendingMax {
		l.missed[account]++
		return
	}
	e.Missed = l.missed[account]
	delete(l.missed, account)
	l.pending[account] = append(l.pending[account], e)
	select {
	case l.news <- struct{}{}:
	default:
	}
}

func (l *Log) run(ctx context.Context) {
	defer l.flush()
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.news:
		}
		select {
		case <-ctx.Done():
		case <-time.After(gather):
		}
		l.flush()
	}
}

// flush writes what is pending. What cannot be written stays so: it is what an administrator looks for when the disk is full.
func (l *Log) flush() {
	l.disk.Lock()
	defer l.disk.Unlock()
	l.mu.Lock()
	taken := l.pending
	l.pending = map[string][]holonv1.AuditEntry{}
	l.mu.Unlock()
	if len(taken) == 0 {
		return
	}
	var failure error
	for account, entries := range taken {
		if err := l.store(account, entries); err != nil {
			failure = err
			l.putBack(account, entries)
		}
	}
	if failure = errors.Join(failure, l.trim()); failure != nil && !l.failing {
		l.log.Warn("the audit record is kept in memory only, until it can be written again", "error", failure)
	}
	l.failing = failure != nil
}

func (l *Log) putBack(account string, entries []holonv1.AuditEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := append(entries, l.pending[account]...) //nolint:gocritic // entries is not used again
	if over := len(all) - pendingMax; over > 0 {
		l.missed[account] += over
	}
	l.pending[account] = all[:min(len(all), pendingMax)]
}

func (l *Log) store(account string, entries []holonv1.AuditEntry) error {
	lines := []byte{} // each begins with a newline, which ends a line that a power cut or a full disk has torn
	for i := range entries {
		line, err := json.Marshal(&entries[i])
		if err != nil {
			return err
		}
		lines = append(append(lines, '\n'), line...)
	}
	name := filepath.Join(l.dir, account)
	if err := os.Mkdir(l.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := os.Stat(name); err == nil && info.Size()+int64(len(lines)) > fileMax {
		if err := os.Rename(name, name+older); err != nil {
			return err
		}
	}
	file, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

// trim removes the oldest file of the largest account until all fit.
func (l *Log) trim() error {
	files, err := os.ReadDir(l.dir)
	if err != nil {
		return err
	}
	sizes, accounts, total := map[string]int64{}, map[string]int64{}, int64(0)
	for _, file := range files {
		if info, err := file.Info(); err == nil {
			size := max(info.Size(), blockBytes)
			sizes[file.Name()], total = size, total+size
			accounts[strings.TrimSuffix(file.Name(), older)] += size
		}
	}
	for total > keptMax {
		var largest string
		for account, size := range accounts {
			if size > accounts[largest] {
				largest = account
			}
		}
		name := largest
		if sizes[largest+older] > 0 {
			name += older
		}
		if err := os.Remove(filepath.Join(l.dir, name)); err != nil {
			return err
		}
		total, accounts[largest], sizes[name] = total-sizes[name], accounts[largest]-sizes[name], 0
	}
	return nil
}
