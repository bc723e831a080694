package ingress

import (
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAccessLog(t *testing.T) {
	w := newWorld(t, object("loud", 0, nil, "loud.example Prefix / web:80"),
		object("quiet", 0, with("enable-access-log: false"), "quiet.example Prefix / web:80"))
	for _, address := range []string{"quiet.example/", "loud.example/a%0Astatus=200?secret", "other.example/" + strings.Repeat("x", 9999)} {
		w.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "http://"+address, nil))
	}
	log := w.log.String()
	for _, part := range []string{`path="/a\nstatus=200" status=503`, `ingress=shop/loud service=web error="no pod is`, "x status=404"} {
		if !strings.Contains(log, part) {
			t.Errorf("%s is missing from\n%s", part, log)
		}
	}
	if strings.Count(log, "\n") != 2 || strings.Contains(log, "secret") || len(log) > 2*valueMax {
		t.Errorf("too much is logged:\n%s", log)
	}
}

func TestLogFileIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "access.log")
		f, line := NewLogFile(name, slog.New(slog.DiscardHandler)), []byte(strings.Repeat("x", 1023)+"\n")
		for range 2*logFileMax/logPendingMax + 1 {
			time.Sleep(time.Second)
			for range logPendingMax/len(line) + 3 {
				_, _ = f.Write(line)
			}
		}
		f.Close()
		for _, name := range []string{name, name + ".1"} {
			if text, err := os.ReadFile(name); len(text) > logFileMax || !strings.HasSuffix(string(text), " dropped=3\n") {
				t.Errorf("%s has %d bytes and ends with %q: %v", name, len(text), text[max(0, len(text)-40):], err)
			}
		}
	})
}

func TestLogFileOutlivesAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings lines
		name := filepath.Join(t.TempDir(), "missing", "access.log")
		f := NewLogFile(name, slog.New(slog.NewTextHandler(&warnings, nil)))
		for range 3 {
			_, _ = f.Write([]byte("lost\n"))
			time.Sleep(time.Second)
		}
		if err := os.Mkdir(filepath.Dir(name), 0o700); err != nil {
			t.Error(err)
		}
		_, _ = f.Write([]byte("kept\n"))
		f.Close()
		if text, _ := os.ReadFile(name); string(text) != "kept\n" || strings.Count(warnings.String(), "\n") != 1 {
			t.Errorf("%q, after %s", text, warnings.String())
		}
	})
}
