package real

import (
	"context"
	"fmt"
	"strings"
)

// serversSeeTheirClients looks for the client's address in the logs of nginx and dnsmasq on n2, and has the pg_hba.conf of
// PostgreSQL on n1 admit one pod.
func (s *site) serversSeeTheirClients(manifest string) {
	n1, n2, n3 := s.nodes[0], s.nodes[1], s.nodes[2]
	const floating = "10.77.0.240"
	s.run(n1, "address", "add", floating)
	s.run(n1, "apply", "-f", manifest)
	s.run(n1, "rollout", "status", "deploy/who")
	s.root(n2, "ufw allow 30080/tcp; ufw allow 30053/udp; ufw allow 80/tcp; ufw allow 81/tcp; ufw allow 53/udp")
	s.root(n3, "ufw allow 80/tcp")
	address := func(app string) string {
		return s.run(n1, "get", "pods", "-l", "app="+app, "-o", "jsonpath={.items[0].status.podIP}")
	}
	visitor, who, pg := s.visitor.Address().String(), address("who"), address("pg")

	// logged repeats a call until the log names it, and wants the client's address there at once.
	logged := func(container, call, client string, do func(context.Context) (string, error)) {
		s.t.Helper()
		var log string
		s.until(container+" logs "+call, call+" from ", func(ctx context.Context) (_ string, err error) {
			if out, err := do(ctx); err != nil {
				return out, err
			}
			log, err = n1.Holon(ctx, "", "logs", "deploy/who", "-c", container)
			return log, err
		})
		for line := range strings.Lines(log) {
			if _, seen, found := strings.Cut(line, call+" from "); found && strings.TrimRight(seen, ";\n") != client {
				s.t.Errorf("%s logs %q, want the address %s", container, line, client)
			}
		}
	}
	const curl = "curl --silent --show-error --fail --max-time 5 -H 'X-Forwarded-For: 203.0.113.9' http://%s"
	inPostgres := func(format string, args ...any) func(context.Context) (string, error) {
		return holon(n1, "exec", "pg-0", "--", "sh", "-ec", fmt.Sprintf(format, args...))
	}
	logged("nginx", "/node-port", visitor, shell(s.visitor, curl+":30080/node-port", n2.Address()))
	logged("dnsmasq", "node-port.lan", visitor, shell(s.visitor, "busybox nslookup -type=a node-port.lan. %s:30053", n2.Address()))
	logged("nginx", "/floating", visitor, shell(s.visitor, curl+":81/floating", floating))
	logged("dnsmasq", "floating.lan", visitor, shell(s.visitor, "busybox nslookup -type=a floating.lan. %s", floating))
	logged("nginx", "/ingress", visitor, shell(s.visitor, curl+"/ingress", n2.Address()))
	logged("nginx", "/far-ingress", visitor, shell(s.visitor, curl+"/far-ingress", n3.Address()))
	logged("nginx", "/service", pg, inPostgres("busybox wget -qO- http://who:81/service"))
	logged("dnsmasq", "service.lan", pg, inPostgres("busybox nslookup -type=a service.lan. %s", s.run(n1, "get", "service", "who", "-o", "jsonpath={.spec.clusterIP}")))

	admit := func(client string) {
		s.until("pg_hba.conf admits only "+client, "signaled",
			inPostgres(`printf 'host all all %%s/32 trust\n' 127.0.0.1 %s >"$PGDATA/pg_hba.conf"; pg_ctl reload`, client))
	}
	psql := func(ctx context.Context) (string, error) {
		out, err := n1.Holon(ctx, "", "exec", "deploy/who", "-c", "nginx", "--", "psql", "--host=pg", "--username=www-data", "--dbname=postgres",
			"-Atc", "SELECT 'let ' || 'in'")
		return fmt.Sprint(out, err), err
	}
	admit(who)
	s.until("PostgreSQL lets the pod in", "let in", psql)
	s.root(n1, "iptables -I INPUT -p tcp --dport 6473 -j REJECT")
	s.until("it does so through the daemons, too", "let in", psql)
	admit("192.0.2.99")
	s.until("PostgreSQL names the pod that it refuses", `no pg_hba.conf entry for host "`+who+`"`, psql)
	s.run(n1, "defaults", "decline", "pod-source-addresses")
	gateway := pg[:strings.LastIndex(pg, ".")] + ".1"
	s.until("without the default it sees its node", `no pg_hba.conf entry for host "`+gateway+`"`, psql)
}
