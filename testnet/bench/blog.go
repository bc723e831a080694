package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"holon/testnet/live/hosts"
)

const (
	blogFiles = "../live/real/testdata/journal"
	blogTitle = "Benchmarks"
	// The next request begins visitPause after an answer, or after visitAgain without one. More requests would keep the cores busy with PHP.
	visitPause    = 100 * time.Millisecond
	visitAgain    = 400 * time.Millisecond
	visitPatience = 2 * time.Second
	// steadyFor is how long pages have to come for an outage to be over.
	steadyFor = time.Second
)

// blogProject is the Compose project of the live tests: nginx with a file, and WordPress and MariaDB with a directory each.
type blogProject struct {
	dir  string // of the LAN
	root string // a Debian that has WordPress
}

func (p blogProject) home() string    { return filepath.Join(p.dir, "home") }
func (p blogProject) project() string { return filepath.Join(p.home(), "journal") }

// mountHome gives a host a directory of its own at the path that all have.
func (p blogProject) mountHome(ctx context.Context, h *hosts.Host) error {
	_, err := h.Enter(ctx, "", "sh", "-ec", `mkdir -p "$0" "$0-$1"; mount --bind "$0-$1" "$0"`, p.home(), h.Name)
	return err
}

func (p blogProject) unpack(ctx context.Context, h *hosts.Host) error {
	files, err := filepath.Abs(blogFiles)
	if err != nil {
		return err
	}
	_, err = h.Enter(ctx, "", "sh", "-ec", `cp -r "$0" "$1"; cd "$1"; printf 'PASSWORD=sesame\nDATABASE=%s/db\n' "$1" >.env
		chroot "$2" tar -ch -C /usr/share/wordpress . | tar -x --one-top-level=html
		mv wp-config.php html; chown -R 33:33 html; mkdir db; chown --reference "$2/var/lib/mysql" db`, files, p.project(), p.root)
	return err
}

// setUpBlog fills in the form that a new WordPress shows.
func setUpBlog(ctx context.Context, client *hosts.Host, at netip.Addr) error {
	return awaitEvery(ctx, time.Second, patience, func() error {
		page, err := client.Enter(ctx, "", "curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", "50",
			"http://"+at.String()+"/wp-admin/install.php?step=2", "-d",
			"weblog_title="+blogTitle+"&user_name=admin&admin_password=x&admin_password2=x&pw_weak=1&admin_email=admin@blog.example")
		if err == nil && !strings.Contains(page, "Success!") {
			err = fmt.Errorf("WordPress says %.300q", page)
		}
		return err
	})
}

// fetchBlog succeeds on a page that needs all three programs.
func fetchBlog(ctx context.Context, client *hosts.Host, at netip.Addr) error {
	ctx, cancel := context.WithTimeout(ctx, visitPatience)
	defer cancel()
	page, err := client.Fetch(ctx, "http://"+at.String()+"/wp-login.php")
	if err == nil && !strings.Contains(page, blogTitle) {
		err = fmt.Errorf("the page is %.300q", page)
	}
	return err
}

// longestOutage returns the longest time between two pages, from a fault until they come steadily after it.
func longestOutage(ctx context.Context, client *hosts.Host, at netip.Addr, fault func() error) (longest time.Duration, err error) {
	var mu sync.Mutex
	last, back := time.Now(), time.Now() // the last page, and the first since the longest outage
	visit := func(ctx context.Context) {
		if fetchBlog(ctx, client, at) != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		if gap := now.Sub(last); gap > longest {
			longest, back = gap, now
		}
		last = now
	}
	var visits sync.WaitGroup
	visiting, stop := context.WithCancel(ctx)
	visits.Go(func() {
		for ; visiting.Err() == nil; _ = sleep(visiting, visitPause) {
			waiting, answered := context.WithTimeout(visiting, visitAgain-visitPause)
			visits.Go(func() { visit(visiting); answered() })
			<-waiting.Done()
		}
	})
	if err = fault(); err == nil {
		ended := time.Now()
		err = await(ctx, func() error {
			mu.Lock()
			defer mu.Unlock()
			if last.Sub(back) < steadyFor || last.Sub(ended) < steadyFor {
				return errors.New("the blog does not answer")
			}
			return nil
		})
	}
	stop()
	visits.Wait()
	return longest, err
}

// plainBlog is the project's containers under Podman alone. Its host is also its client.
type plainBlog struct {
	blogProject
	host *hosts.Host
}

var plainContainers = []string{"db", "wordpress", "proxy"}

// address returns a fixed IP in the host's Podman subnet. container is an index into plainContainers.
func (p plainBlog) address(container int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 112, p.host.Address().As4()[3], byte(10 + container)})
}

func (p plainBlog) install(ctx context.Context) error {
	if err := errors.Join(p.mountHome(ctx, p.host), p.unpack(ctx, p.host)); err != nil {
		return err
	}
	for i, rest := range []string{
		"-e MARIADB_DATABASE=journal -e MARIADB_USER=journal -e MARIADB_PASSWORD=sesame -v %s/db:/var/lib/mysql localhost/debian/mariadb:12",
		"-e WORDPRESS_DB_HOST=db -e WORDPRESS_DB_NAME=journal -e WORDPRESS_DB_USER=journal -e WORDPRESS_DB_PASSWORD=sesame " +
			"-v %s/html:/var/www/html localhost/debian/wordpress:12",
		"-v %s/nginx.conf:/etc/nginx/nginx.conf:ro localhost/debian/nginx:12",
	} {
		line := fmt.Sprintf("run --detach --name %s --ip %s --add-host db:%s --add-host wordpress:%s ", plainContainers[i], p.address(i), p.address(0), p.address(1))
		if _, err := p.host.Podman(ctx, "", strings.Fields(line+fmt.Sprintf(rest, p.project()))...); err != nil {
			return err
		}
	}
	return setUpBlog(ctx, p.host, p.address(2))
}

// each types a verb of Podman for all containers at once.
func (p plainBlog) each(ctx context.Context, verb string) error {
	return parallel(ctx, len(plainContainers), func(ctx context.Context, i int) error {
		_, err := p.host.Podman(ctx, "", verb, plainContainers[i])
		return err
	})
}

// recover kills the containers, and returns the time from their start until a page.
func (p plainBlog) recover(ctx context.Context) (time.Duration, error) {
	if err := errors.Join(p.each(ctx, "kill"), p.each(ctx, "wait"), sleep(ctx, time.Second)); err != nil {
		return 0, err
	}
	return longestOutage(ctx, p.host, p.address(2), func() error { return p.each(ctx, "start") })
}

// restart stops and starts the containers, and returns the time without a page.
func (p plainBlog) restart(ctx context.Context) (time.Duration, error) {
	return longestOutage(ctx, p.host, p.address(2), func() error { return errors.Join(p.each(ctx, "stop"), p.each(ctx, "start")) })
}
