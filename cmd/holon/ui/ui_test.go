package ui

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheLinkIsSecretAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		redeem := oneLink("secret", time.Minute, nil)
		for link, good := range map[string]bool{"secret": true, "": false, "secre": false} {
			if _, err := redeem(link); (err == nil) != good {
				t.Errorf("%q: %v", link, err)
			}
		}
		time.Sleep(time.Minute)
		if _, err := redeem("secret"); err == nil {
			t.Error("the link does not expire")
		}
	})
}

func TestOnlyLoopbackNamesAreAnswered(t *testing.T) {
	for host, want := range map[string]int{"127.0.0.1:1": 404, "localhost:2": 404, "site.example:1": 403, "127.0.0.1.example": 403} {
		w := httptest.NewRecorder()
		if onlyLoopback(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest("GET", "http://"+host, nil)); w.Code != want {
			t.Errorf("%s: %d; want %d", host, w.Code, want)
		}
	}
}

func TestTheBrowserGetsTheLinkInAPrivateFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("BROWSER", "true")
	tidy, err := openBrowser("http://127.0.0.1:1/#link=secret")
	files, _ := filepath.Glob(dir + "/*")
	if err != nil || len(files) != 1 {
		t.Fatal(err, files)
	}
	info, _ := os.Stat(files[0])
	if text, _ := os.ReadFile(files[0]); info.Mode() != 0o600 || !strings.Contains(string(text), "#link=secret") {
		t.Errorf("%v %s", info.Mode(), text)
	}
	tidy()
	if _, err := os.Stat(files[0]); err == nil {
		t.Error("the file stays")
	}
}
