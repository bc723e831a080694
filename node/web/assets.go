package web

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"embed"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"path"
	"strings"
	"time"
)

// dist has the built page, each file compressed.
//
//go:embed dist/*.gz
var dist embed.FS

var contentTypes = map[string]string{
	".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", ".woff2": "font/woff2", ".txt": "text/plain; charset=utf-8",
}

// policy lets the page load only its own files and turn no text into markup. The nonce is for the style
// sheets that the terminal writes.
const policy = "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-%s'; font-src 'self'; img-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

func servePage(w http.ResponseWriter, _ *http.Request) {
	page, err := readAsset("index.html", false)
	if err != nil {
		refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	nonce := rand.Text()
	w.Header().Set("Content-Security-Policy", fmt.Sprintf(policy, nonce))
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(bytes.Replace(page, []byte("{nonce}"), []byte(nonce), 1)) // a client that is gone needs no answer
}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	name, packed := r.PathValue("file"), strings.Contains(r.Header.Get("Accept-Encoding"), "gzip")
	contentType := contentTypes[path.Ext(name)]
	data, err := readAsset(name, packed)
	if err != nil || contentType == "" {
		refuse(w, http.StatusNotFound, "the console has no such file")
		return
	}
	h := w.Header()
	if packed {
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("Content-Type", contentType)
	h.Set("Vary", "Accept-Encoding")
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE(data)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(data))
}

func readAsset(name string, packed bool) ([]byte, error) {
	data, err := dist.ReadFile("dist/" + name + ".gz")
	if err != nil || packed {
		return data, err
	}
	plain, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}
