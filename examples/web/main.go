// Command web is the web server of the examples: each page says which pod
// served it, where, and which run of the program that was. It can also count its visits, show the
// page of another server below its own, and fetch one.
package main

import (
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

func main() {
	listen := flag.String("listen", ":8080", "`address` to listen on")
	get := flag.String("get", "", "fetch a page from this `URL` instead, for images without curl")
	behind := flag.String("behind", "", "show the page of this `URL` below each page")
	visits := flag.String("visits", "", "count pages in this `file`, which outlives the program")
	flag.Parse()
	if *get != "" {
		if err := fetch(os.Stdout, *get); err != nil {
			log.Fatal(err)
		}
		return
	}
	// Drawn once per start, so a page shows whether the program was restarted.
	run := strings.ToLower(rand.Text()[:8])
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		log.Printf("GET / from %s", r.RemoteAddr)
		fmt.Fprintf(w, "hello from %s on %s, host %s, run %s, version %s\n",
			os.Getenv("POD_NAME"), os.Getenv("NODE_NAME"), os.Getenv("HOSTNAME"), run, os.Getenv("VERSION"))
		if *visits != "" {
			if n, err := count(*visits); err != nil {
				log.Print(err)
				fmt.Fprintf(w, "this visit was not counted\n")
			} else {
				fmt.Fprintf(w, "visit %d\n", n)
			}
		}
		if *behind != "" {
			if err := fetch(w, *behind); err != nil {
				log.Print(err)
				fmt.Fprintf(w, "nothing from %s\n", *behind)
			}
		}
	})
	log.Printf("run %s listens on %s", run, *listen)
	server := &http.Server{Addr: *listen, ReadHeaderTimeout: 5 * time.Second}
	log.Fatal(server.ListenAndServe())
}

var counting sync.Mutex

// count adds one to the number in a file, durably. Host processes have their volumes below $HOLON_POD_DIR.
func count(file string) (n int, err error) {
	counting.Lock()
	defer counting.Unlock()
	// The number only gets longer, so it is overwritten in place. A file that was truncated could be empty after a power cut.
	f, err := os.OpenFile(filepath.Join(os.Getenv("HOLON_POD_DIR"), file), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if err != nil {
		return 0, err
	}
	_, _ = fmt.Sscan(string(text), &n)
	if _, err := f.WriteAt(fmt.Append(nil, n+1), 0); err != nil {
		return 0, err
	}
	return n + 1, f.Sync()
}

func fetch(to io.Writer, url string) error {
	client := http.Client{Timeout: 5 * time.Second}
	page, err := client.Get(url)
	if err != nil {
		return err
	}
	defer page.Body.Close()
	_, err = io.Copy(to, page.Body)
	return err
}
