package ship

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/golden"
	"holon/testnet/testenv"
)

// A rig is a checkout and a volume with a copy of it. Scripts run in the checkout, where $V is that copy.
type rig struct {
	t      *testing.T
	source Source
	volume string
	rules  Comparison
}

func newRig(t *testing.T, rules Comparison) *rig {
	testenv.Need(t, testenv.Program("git"))
	r := &rig{t: t, source: Source{Path: t.TempDir(), Except: rules.Except}, volume: t.TempDir(), rules: rules}
	r.sh(`mkdir src db; echo 1 | tee src/a conf; git init -q; commit; echo 1 | tee upload db/table; cp -a . $V`)
	record, err := (&Source{Path: filepath.Join(r.volume, "app")}).FirstRecord(t.Context())
	r.check(cmp.Or(err, r.open().Remember(record)))
	r.rules.Place, r.rules.Overwrite = "here", nil
	if plan := r.ship(); len(plan.Changes) > 0 {
		t.Fatalf("a fresh copy gets %v", plan.Changes)
	}
	r.rules.Place, r.rules.Overwrite = cmp.Or(rules.Place, "here"), rules.Overwrite
	return r
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) sh(script string) string {
	r.t.Helper()
	const commit = "commit() { git add src conf; git -c user.name=a -c user.email=a@example.org commit -qm edit; }; "
	c := exec.CommandContext(r.t.Context(), "sh", "-ec", commit+script)
	c.Dir, c.Env = r.source.Path, []string{"PATH=" + os.Getenv("PATH"), "V=" + r.volume + "/app"}
	said, err := c.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, said)
	}
	return strings.Join(strings.Fields(string(said)), " ")
}

// files lists every line of every file under dir as NAME:TEXT, sorted.
func (r *rig) files(dir string) string {
	return r.sh("cd " + dir + " 2>/dev/null || exit 0; grep -ra --exclude-dir=.git '' | sort")
}

func (r *rig) open() *Copy {
	copied, err := OpenCopy(r.volume, "app")
	r.check(err)
	r.t.Cleanup(copied.Close)
	return copied
}

func (r *rig) plan() Plan {
	ctx, c := r.t.Context(), r.rules
	tracked, err := TrackedAt(ctx, r.source.Path)
	r.check(err)
	c.Record = r.open().Record()
	c.Listing, err = r.source.Scan(ctx, c.Record, tracked)
	r.check(err)
	found, err := r.open().look(ctx, c.Questions())
	r.check(err)
	return r.source.Plan(ctx, c, found)
}

// send leaves out the last bytes that are lost.
func (r *rig) send(plan Plan, lost int) error {
	head, _ := json.Marshal(Request{Record: plan.Record, Changes: plan.Changes})
	wire := bytes.NewBuffer(head)
	unsent := r.source.Send(wire, plan.Changes)
	wire.Truncate(wire.Len() - lost)
	var request Request
	contents, err := Decode(wire, &request)
	r.check(err)
	_, err = r.open().Serve(r.t.Context(), &request, contents)
	return cmp.Or(unsent, err)
}

func (r *rig) ship() Plan {
	plan := r.plan()
	if len(plan.Conflicts) == 0 {
		r.check(r.send(plan, 0))
	}
	return plan
}

const (
	asBefore    = "conf:1 db/table:1 src/a:1 upload:1"
	overwritten = "$V/../.holon/app/overwritten-*"
)

func TestShipping(t *testing.T) {
	const forget = "rm $V/../.holon/app/shipped.json; "
	writable := Comparison{Writable: true}
	for _, c := range []struct {
		name, script        string
		rules               Comparison
		volume, told, aside string
	}{
		{"a pull", "git mv src/a src/b; echo 22 >conf; commit", writable, "conf:22 db/table:1 src/b:1 upload:1", "", ""},
		{"a directory becomes a file", "rm -r src; echo 22 >src; commit", writable, "conf:1 db/table:1 src:22 upload:1", "", ""},
		{"a file becomes a directory", "rm conf; mkdir conf; echo 22 >conf/x; commit", writable, "conf/x:22 db/table:1 src/a:1 upload:1", "", ""},
		{"a directory becomes a link", "git mv src lib; ln -s lib src; commit", writable, "conf:1 db/table:1 lib/a:1 upload:1", "", ""},
		{"a name in Latin-1", `echo 22 >"$(printf 'z\344%%')"`, writable, asBefore + " z\xe4%:22", "", ""},
		{"the application's data", "echo 22 | tee $V/db/table $V/x; rm $V/upload", writable, "conf:1 db/table:22 src/a:1 x:22", "", ""},
		{"git clean", "git clean -qfd", writable, asBefore, "left [db db/table upload]", ""},
		{"git clean, read-only", "git clean -qfd", Comparison{}, "conf:1 src/a:1", "", ""},
		{"git clean beside data", "git clean -qfd", Comparison{Except: []string{"db"}}, "conf:1 db/table:1 src/a:1", "", ""},
		{"a fresh clone", "git clean -qfd", Comparison{Place: "laptop"}, asBefore, "", ""},
		{"a directory that is no checkout", "rm -rf .git src", Comparison{Place: "new machine"}, asBefore, "", ""},
		{"a restored file that is only read", forget + "echo 22 >upload", Comparison{}, asBefore, "diverged [upload]", ""},
		{"another clone's own file", "echo 22 >upload", Comparison{Writable: true, Place: "laptop"}, "conf:1 db/table:1 src/a:1 upload:22", "", "upload:1"},
		{"a container's edit", "echo 22 >$V/conf", writable, "conf:22 db/table:1 src/a:1 upload:1", "diverged [conf]", ""},
		{"both edit", "echo 22 >$V/conf; echo 333 | tee conf src/a", writable, "conf:22 db/table:1 src/a:1 upload:1", "conflicts [conf]", ""},
		{"an edit that git has too", "echo 22 | tee $V/conf conf; commit; echo 333 >conf", writable, "conf:22 db/table:1 src/a:1 upload:1", "conflicts [conf]", ""},
		{"an edit is deleted", "echo 22 >$V/conf; git rm -q conf", writable, "conf:22 db/table:1 src/a:1 upload:1", "left [conf]", ""},
		{
			"overwrite", "echo 22 | tee $V/conf $V/db/table; echo 333 >conf", Comparison{Writable: true, Overwrite: []string{"."}},
			"conf:333 db/table:22 src/a:1 upload:1", "", "conf:22",
		},
		{
			"a mounted file keeps its inode", "ln $V/conf $V/mount; echo 22 >$V/conf", Comparison{Mounted: []string{"conf"}, Overwrite: []string{"conf"}},
			"conf:1 db/table:1 mount:1 src/a:1 upload:1", "", "conf:22",
		},
		{
			"after a restore", forget + "echo 22 | tee conf db/table db/wal; commit", writable,
			"conf:22 db/table:1 src/a:1 upload:1", "diverged [db/table db/wal]", "",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, c.rules)
			r.sh(c.script)
			plan, told := r.ship(), ""
			for kind, names := range map[string][]Name{"conflicts": plan.Conflicts, "diverged": plan.Diverged, "left": plan.Left} {
				if names != nil {
					told += fmt.Sprint(kind, " ", names)
				}
			}
			if got, want := [3]string{r.files("$V"), told, r.files(overwritten)}, [3]string{c.volume, c.told, c.aside}; got != want {
				t.Errorf("the volume, what is told and what is set aside are\n%q, want\n%q", got, want)
			}
			if again := r.ship(); len(again.Changes) > 0 && again.Conflicts == nil {
				t.Errorf("a second time it ships %+v", again.Changes)
			}
		})
	}
}

func TestWhatHappensDuringAShipmentLosesNothing(t *testing.T) {
	r := newRig(t, Comparison{Writable: true})
	r.sh("echo 22 | tee conf src/a")
	plan := r.plan()
	if err := r.send(plan, 1); err == nil || r.files("$V") != asBefore {
		t.Errorf("one that is broken off leaves %s: %v", r.files("$V"), err)
	}
	r.sh("echo 333 >src/a")
	if err := r.send(plan, 0); err == nil || r.files("$V") != asBefore {
		t.Errorf("one of a file that has changed leaves %s: %v", r.files("$V"), err)
	}
	plan = r.plan()
	r.sh("echo late >$V/conf")
	r.check(r.send(plan, 0))
	if aside := r.files(overwritten); aside != "conf:late" {
		t.Errorf("of a container's late write, %q is kept", aside)
	}
}

func TestAShipmentStaysInItsDirectory(t *testing.T) {
	r := newRig(t, Comparison{Writable: true})
	r.sh("mkdir $V/../other; echo 1 >$V/../other/a; ln -s ../other $V/link")
	for _, name := range []Name{"../other/a", "link/a"} {
		err := r.send(Plan{Record: []File{{}}, Changes: []Change{{File: File{Name: name, Sum: "empty"}}}}, 0)
		if err == nil || r.files("$V/../other") != "a:1" {
			t.Errorf("it writes to %s: %v", name, err)
		}
	}
}

func TestAMergeKeepsTheChangesOfBothSides(t *testing.T) {
	r := newRig(t, Comparison{Writable: true})
	r.sh("echo 22 | tee conf mine; rm src/a; echo 333 | tee $V/db/table $V/theirs; rm $V/upload")
	merge := Merge{Copy: r.volume + "/app", Dir: r.source.Path, Aside: r.volume + "/aside", Record: r.open().Record()}
	r.check(merge.Run())
	if got := r.files(".") + "; " + r.files(merge.Aside); got != "conf:22 db/table:333 mine:22 src/a:1 theirs:333; db/table:1 upload:1" {
		t.Errorf("the checkout, and what is set aside: %s", got)
	}
}

func TestWhatGitMakesSource(t *testing.T) {
	r := newRig(t, Comparison{})
	r.sh("touch db/.gitkeep; git add db/.gitkeep; git init -q wiki; git clone -q . clone; git config core.fsmonitor 'touch ran'")
	for name, want := range map[string]bool{"src": true, "conf": true, "clone": true, "upload": false, "db": false, "wiki": false, "missing": false} {
		if IsTracked(t.Context(), filepath.Join(r.source.Path, name)) != want {
			t.Errorf("%s is source: %t", name, !want)
		}
	}
	r.sh("test ! -e ran")
}

func TestGolden(t *testing.T) {
	file := File{Name: "a b/\xe4", Sum: "2@7", Mode: 0o640, UID: 33, GID: 33, Size: 2, ModTime: 7, ChangeTime: 8, Tracked: true, Place: "n1:/srv/shop:9"}
	golden.Check(t, golden.Format{
		Name: "shipment.v1",
		Make: func(*testing.T) []byte {
			head, _ := json.Marshal(Request{Dir: "app", Record: []File{file}, Changes: []Change{{File: file, Replaces: "1@6", Mounted: true}}})
			return append(head, "x\n"+endMark...)
		},
		Read: func(b []byte) (string, error) {
			var r Request
			rest, err := Decode(bytes.NewReader(b), &r)
			contents, _ := io.ReadAll(rest)
			return fmt.Sprintf("%q\n%q\n", fmt.Sprintf("%+v", r), contents), err
		},
	})
}

func FuzzRequest(f *testing.F) {
	f.Add(`{"record":[{"name":"a"}],"changes":[{"name":"a","sum":"s","size":1,"mode":420}]}x` + endMark)
	f.Add(`{"record":[],"changes":[{"name":"l","sum":"s","target":".."},{"name":"l/beside","sum":"s"}]}` + endMark)
	f.Add(`{"look":["../beside","%e4"]}`)
	f.Fuzz(func(t *testing.T, body string) {
		var request Request
		contents, err := Decode(strings.NewReader(body), &request)
		if err != nil {
			return
		}
		r := &rig{t: t, volume: t.TempDir()}
		_, _ = r.open().Serve(t.Context(), &request, contents) // it may refuse
		if entries, _ := os.ReadDir(r.volume); len(entries) != 2 {
			t.Errorf("beside the copy and its record, the volume has more: %v", entries)
		}
	})
}
