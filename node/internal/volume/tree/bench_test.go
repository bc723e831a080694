package tree

import (
	"cmp"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

var (
	benchFiles = flag.Int("files", 20_000, "how many small files BenchmarkMove moves")
	benchMiB   = flag.Int("mib", 512, "the size of the large file that BenchmarkMove moves")
)

// BenchmarkMove compares the passes with rsync -a, followed by the sync that a pass includes. Both ends of the
// passes are in this process, on a loopback connection. Processor time and peak memory are those of both ends.
func BenchmarkMove(b *testing.B) {
	b.Run("files", func(b *testing.B) {
		const perDirectory = 1000
		name := func(dir string, i int) string { return fmt.Sprintf("%s/%d/%d", dir, i/perDirectory, i) }
		benchmarkMove(b, func(dir string) {
			content := random(1, 2048)
			for i := range *benchFiles {
				if i%perDirectory == 0 {
					must(b, os.Mkdir(filepath.Dir(name(dir, i)), 0o755))
				}
				must(b, os.WriteFile(name(dir, i), content[:1+i%len(content)], 0o644))
			}
		}, func(dir string, round byte) {
			for i := 0; i < *benchFiles; i += *benchFiles/100 + 1 {
				must(b, writeAt(name(dir, i), 0, []byte{round}))
			}
		})
	})
	b.Run("large", func(b *testing.B) {
		benchmarkMove(b, func(dir string) {
			content := random(1, 1<<20)
			for i := range int64(*benchMiB) {
				must(b, writeAt(dir+"/file", i<<20, content))
			}
		}, func(dir string, round byte) {
			for i := range int64(*benchMiB) {
				must(b, writeAt(dir+"/file", i<<20+i%128*pieceSize, []byte{round}))
			}
		})
	})
}

func benchmarkMove(b *testing.B, fill func(dir string), change func(dir string, round byte)) {
	testenv.Need(b, testenv.Program("rsync"))
	from := b.TempDir()
	fill(from)
	totals, round := map[string]float64{}, byte(0)
	measure := func(name string, run func()) {
		syncDir(b, from)
		time.Sleep(settleTime) // as in a real volume, most files are not new
		start, before := time.Now(), processorTime()
		run()
		totals[name+"-s"] += time.Since(start).Seconds()
		totals[name+"-cpu-s"] += (processorTime() - before).Seconds()
	}
	for range b.N {
		to := b.TempDir()
		l := connectByTCP(b, from, to)
		measure("first", func() { l.pass() })
		round++
		change(from, round)
		measure("last", func() { l.finish() })
		must(b, os.RemoveAll(to))

		rsync := func() {
			cmd := exec.Command("rsync", "-a", from+"/", to)
			must(b, cmd.Run())
			syncDir(b, to)
		}
		measure("rsync-first", rsync)
		round++
		change(from, round)
		measure("rsync-last", rsync)
		must(b, os.RemoveAll(to))
	}
	for name, total := range totals {
		b.ReportMetric(total/float64(b.N), name)
	}
	var self unix.Rusage
	must(b, unix.Getrusage(unix.RUSAGE_SELF, &self))
	b.ReportMetric(float64(self.Maxrss)/1024, "peak-MiB")
	b.ReportMetric(0, "ns/op")
}

func processorTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		syscall.Getrusage(who, &u)
		total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return total
}

func syncDir(b *testing.B, dir string) {
	f, err := os.Open(dir)
	must(b, err)
	must(b, unix.Syncfs(int(f.Fd())), f.Close())
}

func connectByTCP(b *testing.B, from, to string) *link {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	far, refused := listener.Accept()
	must(b, cmp.Or(err, refused))
	return connectOver(b, near, far, near, from, to)
}
