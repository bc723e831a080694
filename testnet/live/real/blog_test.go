package real

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

// TestABlogBehindUFW is the job that holon is for: a Compose file on the web's and DNS's own ports, beside sshd and a
// firewall, with databases that keep their rows through a power cut.
func TestABlogBehindUFW(t *testing.T) {
	s := newSite(t)
	n1, n2 := s.nodes[0], s.nodes[1]

	s.must("start n1", func(ctx context.Context) error { return n1.Start(ctx, "") })
	token := s.run(n1, "token", "create", "--uses", "2")
	s.obey(n1, "new nodes cannot join at", "other nodes cannot connect to")
	for _, h := range s.nodes[1:] {
		s.must("join "+h.Name, func(ctx context.Context) error { return h.Start(ctx, token) })
		s.obey(h, "other nodes cannot connect to")
	}

	project := filepath.Join(s.dir, "blog")
	if err := os.CopyFS(project, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	s.root(n1, "cd "+project+"; mkdir tls; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "+
		"-subj /CN=blog.lan -addext subjectAltName=DNS:blog.lan -keyout tls/key.pem -out tls/cert.pem")
	s.run(n1, "apply", "-f", filepath.Join(project, "beside.yaml"))
	s.run(n1, "compose", "-f", filepath.Join(project, "compose.yaml"), "up", "--wait")

	curl := "curl --silent --show-error --max-time 40 --cacert " + project + "/tls/cert.pem --connect-to ::" + n1.Address().String()
	s.until("n1 says that ufw blocks the proxy", "443/tcp", sentences(n1))
	if out, err := shell(s.visitor, "%s --connect-timeout 2 http://blog.lan/client", curl)(t.Context()); err == nil {
		t.Errorf("port 80 answers %q before ufw allows it", out)
	}
	s.obey(n1, "53/tcp", "53/udp", "80/tcp", "443/tcp")

	s.until("nginx sees the visitor's own address", s.visitor.Address().String(), shell(s.visitor, "%s http://blog.lan/client", curl))
	s.until("WordPress installs itself", "Success!", shell(s.visitor, "%s --max-time 55 'http://blog.lan/wp-admin/install.php?step=2' "+
		"-d weblog_title=Holonics -d user_name=admin -d admin_password=x -d admin_password2=x -d pw_weak=1 -d admin_email=admin@blog.example", curl))
	s.until("PostgreSQL takes a row", "INSERT 0 1", s.psql("CREATE TABLE IF NOT EXISTS notes (note text); INSERT INTO notes VALUES ('kept')"))

	git := s.run(n1, "get", "service", "git", "-o", "jsonpath={.spec.clusterIP}")
	const banner = "echo | busybox nc -w 3 %s 22"
	allAnswer := func() {
		for _, scheme := range []string{"http", "https"} {
			s.until("the blog answers by "+scheme, "<title>Holonics", shell(s.visitor, "%s %s://blog.lan/?feed=rss2", curl, scheme))
		}
		s.until("dnsmasq answers", "192.0.2.80", shell(s.visitor, "busybox nslookup -type=a blog.lan. %s", n1.Address()))
		s.until("PostgreSQL has its row", "kept", s.psql("SELECT note FROM notes"))
		s.until("a pod reaches the Service on 22", " pod", holon(n2, "exec", "pg-0", "--", "sh", "-c", "echo | busybox nc -w 3 git 22"))
		for _, h := range s.nodes {
			s.startSSH(h)
			s.until(h.Name+" reaches the Service on 22", " pod", shell(h, banner, git))
			s.until("the sshd of "+h.Name+" answers", " host", shell(s.visitor, banner, h.Address()))
			s.clean(h)
		}
	}
	allAnswer()

	s.root(n1, "nft flush ruleset; ufw --force enable")
	allAnswer()

	s.must("cut the power of n1", n1.PowerCut)
	s.must("boot n1", n1.PowerOn)
	s.root(n1, "ufw --force enable")
	s.startSSH(n1)
	s.must("start n1 again", func(ctx context.Context) error { return n1.Start(ctx, "") })
	allAnswer()

	s.serversSeeTheirClients(filepath.Join(project, "clients.yaml"))
}
