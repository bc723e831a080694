package real

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// year is a cluster of machines with a database and a diary on replicated volumes, and a ledger that writes all the time.
type year struct {
	*ledger
	t          *testing.T
	fileSystem string
	members    []*machine // by the last number of their addresses, less one; nil: free
	bought     int
}

// TestAYearOfPlannedStops does to a cluster what its owner would, without ever typing --force.
func TestAYearOfPlannedStops(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.Machine, testenv.FUSE, testenv.LoopDevices, testenv.Built("holon", "_real", "_debian"),
		testenv.Program("systemd-nspawn", "nsenter", "unshare", "pgrep"))
	for _, fileSystem := range []string{"btrfs", "xfs"} {
		t.Run(fileSystem, func(t *testing.T) {
			testenv.Need(t, testenv.Program("mkfs."+fileSystem))
			y := newYear(t, fileSystem)
			y.grow()
			y.replaceEach()
			y.blackOut()
			y.shrink()
			y.changeTheDisk()
		})
	}
}

func newYear(t *testing.T, fileSystem string) *year {
	makeMachinesLAN(t)
	y := &year{t: t, fileSystem: fileSystem, members: make([]*machine, 3), ledger: &ledger{dial: new(net.Dialer).DialContext, speak: postgres}}
	t.Cleanup(y.writers.Wait)
	for i := range y.members {
		y.doors = append(y.doors, fmt.Sprint(machinesLAN, i+1, ":", ledgerPort))
	}
	manifest, err := os.ReadFile("testdata/replicated/year.yaml")
	if err != nil {
		t.Fatal(err)
	}
	y.buy().run("holon apply -f - <<'END'\n" + string(manifest) + "END")
	for _, sql := range []string{"ALTER SYSTEM SET max_wal_size = '48MB'", "ALTER SYSTEM SET min_wal_size = '32MB'", "SELECT pg_reload_conf()",
		"CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)"} {
		testenv.Within(t, patience, sql, func() error { _, err := y.query(t.Context(), sql); return err })
	}
	y.write(t.Context())
	y.whole("one machine")
	return y
}

func (y *year) machines() []*machine {
	return slices.DeleteFunc(slices.Clone(y.members), func(m *machine) bool { return m == nil })
}

func (y *year) other(than *machine) *machine {
	all := y.machines()
	return all[slices.IndexFunc(all, func(m *machine) bool { return m != than })]
}

// buy adds a new machine.
func (y *year) buy() *machine {
	y.bought++
	at, join := slices.Index(y.members, nil), ""
	m := newMachine(y.t, fmt.Sprint("m", y.bought), at+1, y.fileSystem)
	if all := y.machines(); len(all) > 0 {
		join = " --join " + all[0].await("holon token create 2>/dev/null")
	}
	y.members[at] = m
	m.run("holon up --install --runtime podman" + join)
	return m
}

// scrap switches a machine off that is no member any more.
func (y *year) scrap(m *machine) {
	powerOff(m)
	y.members[slices.Index(y.members, m)] = nil
}

// holders waits until every machine says that both volumes have all the copies that they can have. It returns the machines with
// the database's images, the primary first.
func (y *year) holders() (holders []*machine) {
	y.t.Helper()
	all := y.machines()
	testenv.Within(y.t, patience, "the volumes are whole", func() error {
		for _, m := range all {
			var list volumeList
			out, err := m.try("holon volume ls -o json 2>/dev/null")
			if err != nil || json.Unmarshal([]byte(out), &list) != nil || len(list.Replicated) != 2 {
				return fmt.Errorf("%s: %v: %s", m.name, err, out)
			}
			for _, v := range list.Replicated {
				whole := v.Health == "Healthy" && len(v.Copies) == 2 && v.Copies[1].TakesOver == (len(all) > 2)
				if len(all) == 1 {
					whole = v.Health == "Degraded" && len(v.Copies) == 1
				}
				if !whole {
					return fmt.Errorf("%s shows %+v", m.name, v)
				}
			}
			holders = nil
			for _, c := range list.Replicated[0].Copies { // data-db-0
				at := slices.IndexFunc(all, func(m *machine) bool { return m.name == c.Node })
				if at < 0 {
					return fmt.Errorf("%s still counts on %s", m.name, c.Node)
				}
				holders = append(holders, all[at])
			}
		}
		return nil
	})
	return holders
}

// kept waits for a commit, and fails if one is missing, or if a pod has ever been unable to make its last write.
func (y *year) kept(after string, m *machine) {
	y.t.Helper()
	ctx, cancel := context.WithTimeout(y.t.Context(), patience)
	defer cancel()
	if err := y.awaitCommit(ctx); err != nil {
		y.t.Fatalf("%s: %v", after, err)
	}
	var lost []int
	testenv.Within(y.t, patience, "the ledger is read", func() (err error) { lost, err = y.missing(y.t.Context()); return err })
	if len(lost) > 0 {
		y.t.Fatalf("%s: %d acknowledged commits are lost, from number %d on", after, len(lost), slices.Min(lost))
	}
	if log := m.await("holon logs db-0"); !strings.Contains(log, "database system was shut down at") {
		y.t.Fatalf("%s: PostgreSQL had to recover:\n%s", after, log)
	}
	diary := m.await(`holon exec deploy/diary -- sh -c 'tail -n 1 /data/text | grep -q opened && cat /data/text'`)
	if strings.Contains(diary, "opened\nopened") {
		y.t.Fatalf("%s: the diary lacks a closing line:\n%s", after, diary)
	}
	y.t.Logf("%s: none of %d commits is lost", after, len(y.acknowledged()))
}

func (y *year) whole(after string) []*machine {
	y.t.Helper()
	y.kept(after, y.machines()[0])
	return y.holders()
}

// grow also reboots the primary of two, whose copy could not take over by itself.
func (y *year) grow() {
	y.buy()
	holders := y.whole("two machines")
	powerOff(holders[0])
	y.kept("the primary of two is off", holders[1])
	holders[0].powerOn()
	y.buy()
	y.whole("three machines")
}

// replaceEach takes an old machine away before its successor joins, and the database's primary if that is one.
func (y *year) replaceEach() {
	old := y.machines()
	for _, way := range []func(*machine){y.leave, y.evict, func(m *machine) { m.run("holon uninstall --yes") }} {
		at := max(slices.Index(old, y.holders()[0]), 0)
		m := old[at]
		old = slices.Delete(old, at, at+1)
		way(m)
		y.scrap(m)
		y.kept(m.name+" is gone", y.other(m))
		y.whole(y.buy().name + " has replaced " + m.name)
	}
	for _, m := range y.machines() { // or a later round would end with nobody who can admit a machine
		m.await("grep -q clusterPrivate /var/lib/holon/identity.json")
	}
}

func (y *year) leave(m *machine) { m.run("holon node leave --yes") }
func (y *year) evict(m *machine) { y.other(m).run("holon node evict --yes " + m.name) }

// blackOut shuts all machines down at once, while two of them each have the copy of the other's volume, and the third only votes.
func (y *year) blackOut() {
	holders := y.holders()
	for _, m := range holders {
		m.run("holon volume ls | grep -E '^default/diary +" + m.name + " +primary' || holon volume move diary " + m.name)
		y.whole("the diary is on " + m.name)
	}
	all := y.machines()
	powerOff(all...)
	for _, m := range all {
		m.powerOn()
	}
	for _, m := range all {
		if log := m.run("journalctl -b -1 -u holon -o short | sed -n '/is shutting down/,$p'"); strings.Contains(log, "Killing process") {
			y.t.Errorf("systemd has killed holon on %s", m.name)
		}
	}
	y.whole("all were shut down at once")
}

// shrink lets the primary go, and then the only voter.
func (y *year) shrink() {
	primary := y.holders()[0]
	y.leave(primary)
	y.scrap(primary)
	y.whole("two machines again")
	voter := y.machines()[0]
	if voter.await(`holon quorum -o json | tr -d ' \n' | grep -Po '"voters":\[\{"name":"\K[^"]+(?="[^{]*\}\])'`) != voter.name {
		voter = y.other(voter)
	}
	y.evict(voter)
	y.scrap(voter)
	y.whole("one machine again")
	y.machines()[0].await("holon status | grep -F '(1 of 1 counted'")
}

// changeTheDisk moves the data directory, and types what holon asks for.
func (y *year) changeTheDisk() {
	m := y.machines()[0]
	m.run(`holon down; mount -o loop /disks/second /mnt; cp -a /var/lib/holon/. /mnt; umount /mnt; sed -i s/first/second/ /etc/fstab`)
	powerOff(m)
	m.powerOn()
	command := "holon node moved " + m.name
	if said := m.await("holon status | tee /dev/stderr | grep '" + command + "'"); strings.Contains(said, "--force") || strings.Contains(said, "cannot reach") {
		y.t.Errorf("the status says:\n%s", said)
	}
	m.run("holon status; " + command + " --yes")
	y.whole("the data directory has moved")
	m.await(`holon quorum -o json | tr -d ' \n' | grep -v '"lost"'`)
}
