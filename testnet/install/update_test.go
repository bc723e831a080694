//go:build install

package install

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"holon/testnet/testenv"
)

const (
	lastRelease = "6b16eacf"
	nextPackage = "bin/next/holon_*_amd64.deb"
	readyNodes  = `sudo holon get nodes --no-headers | awk '$2 == "Ready" { print $1 }' | xargs`
)

type cluster []*machine

// found makes three machines, gives each its holon by install, and runs one web server on each.
func found(t *testing.T, install func(*machine)) (c cluster) {
	join := ""
	for number := 1; number <= 3; number++ {
		m := boot(t, number, "podman")
		m.importBusybox()
		install(m)
		m.run("sudo holon up --install --runtime podman" + join)
		m.await(m.name, readyNodes)
		c = append(c, m)
		join = " --join " + joinToken.FindString(c[0].run("sudo holon token create"))
	}
	c[0].give("testnet/install/testdata/*.yaml", "")
	c[0].run("sudo holon apply -f hostport.yaml")
	c.await("^3$", "sudo holon get deploy web -o jsonpath={.status.readyReplicas}")
	return c
}

// released installs an earlier version as a bare program, since the first ones had no packages.
func released(commit string) func(*machine) {
	return func(m *machine) {
		m.give("bin/released/"+commit, "holon")
		m.give(thisPackage, "new.deb")
		m.run("sudo install holon /usr/bin")
	}
}

func (c cluster) await(pattern, script string) {
	for _, m := range c {
		m.t.Helper()
		m.await(pattern, script)
	}
}

// outside is these ports of each machine, for a client on the LAN.
func (c cluster) outside(ports ...int) (all []target) {
	for _, m := range c {
		for _, port := range ports {
			all = append(all, target{url: fmt.Sprintf("http://%s:%d/", m.address, port), from: "outside"})
		}
	}
	return all
}

// everyWay is every way to the Service: its node port and Ingress, and its own address from each machine and each pod.
func (c cluster) everyWay() []target {
	all := c.outside(30080, 80)
	url := "http://" + c[0].run("sudo holon get service web -o jsonpath={.spec.clusterIP}") + "/"
	for _, m := range c {
		pod := m.expect(`^\d+$`, "sudo podman ps --format {{.Pid}} | tail -n 1")
		all = append(all,
			target{url, m.name, "/proc/" + m.pid + "/ns/net"},
			target{url, "the pod on " + m.name, "/proc/" + m.pid + "/root/proc/" + pod + "/ns/net"})
	}
	return all
}

// containers lists those of the web servers as Podman knows them, with their processes and start times.
func (c cluster) containers() (all []string) {
	for _, m := range c {
		all = append(all, m.expect("web", "sudo podman ps -a --format '{{.Names}} {{.ID}} {{.Pid}} {{.StartedAt}}' | grep web | sort"))
	}
	return all
}

// undisturbed checks that an update costs no request and no container, and that only the new program runs afterwards.
func (c cluster) undisturbed(t *testing.T, targets []target, update func()) {
	before := c.containers()
	underLoad(t, targets, func() {
		update()
		version := regexp.QuoteMeta(strings.Fields(c[0].run("holon version"))[1])
		c.await(`(\nm\d +Ready +`+version+` +\d+){3}$`, "sudo holon update --check")
		c.await("^/usr/bin/holon$", "{ sudo readlink /proc/[0-9]*/exe || true; } | grep holon | sort -u")
	})
	if after := c.containers(); !slices.Equal(before, after) {
		t.Errorf("containers before:\n%s\nafter:\n%s", before, after)
	}
}

// install installs a package on all of these machines at once.
func (c cluster) install(file string) {
	var all sync.WaitGroup
	for _, m := range c {
		all.Go(func() {
			if out, err := m.try("sudo dpkg -i " + file); err != nil || !strings.Contains(out, m.name+" runs ") {
				m.t.Errorf("%s: %v\n%s", m.name, err, out)
			}
		})
	}
	all.Wait()
}

// splitAndHeal cuts m3 off from the other machines, but not from the clients. Both sides write, and all must agree afterwards.
func (c cluster) splitAndHeal(name string) {
	const labels = " -o jsonpath={.metadata.labels.left}{.metadata.labels.right}"
	routes := func(verb string) {
		for _, m := range c[:2] {
			m.run("sudo ip route " + verb + " blackhole " + c[2].address)
			c[2].run("sudo ip route " + verb + " blackhole " + m.address)
		}
	}
	c[0].run("sudo holon create namespace " + name)
	c.await(name, "sudo holon get namespace "+name)
	routes("add")
	c[:2].await("^m1 m2$", readyNodes)
	c[2].await("^m3$", readyNodes)
	c[0].run("sudo holon label namespace " + name + " left=a")
	c[2].run("sudo holon label namespace " + name + " right=b")
	c[1].await("^a$", "sudo holon get namespace "+name+labels)
	routes("delete")
	c.await("^ab$", "sudo holon get namespace "+name+labels)
	c.await("^m1 m2 m3$", readyNodes)
}

// upgradeThroughSplits has a partition while the old version is in the majority, and one while the new version is.
func (c cluster) upgradeThroughSplits() {
	const policy = `echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db},
		spec: {podSelector: {matchLabels: {app: db}}}}' | sed '1i---' | sudo holon apply -f -`
	c[:1].install("new.deb")
	c.splitAndHeal("one")
	c[1:2].install("new.deb")
	c.splitAndHeal("two")
	c[0].expect("not supported by the version of holon on m3", "! "+policy)
	c[2:].install("new.deb")
	c[0].await("created", policy)
}

func TestUpdateFromTheFirstRelease(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	c := found(t, released("2738428"))
	c.undisturbed(t, c.outside(8080), c.upgradeThroughSplits)
	c[0].run("sudo holon apply -f service.yaml")
	c.await("hello", helloPage) // Services reach the pods from before there were any
}

// That version carries connections between machines in its daemon, so docs/reference/upgrading.md says to keep them on their machines.
func TestUpdateFromTheFirstServices(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	c := found(t, released("ca05d78"))
	c[0].run(`sudo holon apply -f service.yaml; sudo holon patch service web -p '{"spec":{"trafficDistribution":"PreferSameNode"}}'`)
	c.undisturbed(t, c.outside(30080, 80), c.upgradeThroughSplits)
}

func TestUpdateFromTheLaterReleases(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	for _, commit := range []string{"921c3eb", "de1bc2fc", lastRelease} {
		t.Run(commit, func(t *testing.T) {
			c := found(t, released(commit))
			c.slowProbes()
			c[0].run("sudo holon apply -f service.yaml")
			c.undisturbed(t, c.everyWay(), func() { c.install("new.deb") })
		})
	}
}

// The next version is this one under another name, which replaces the network process too. Two of three requests cross machines.
func TestUpdateToTheNextVersion(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	c := found(t, func(m *machine) {
		m.give(thisPackage, "old.deb")
		m.give(nextPackage, "new.deb")
		m.run("sudo dpkg -i old.deb")
	})
	c.slowProbes()
	c[0].run("sudo holon apply -f service.yaml")
	c.undisturbed(t, c.everyWay(), func() {
		for _, file := range []string{"new.deb", "old.deb", "new.deb"} {
			c.install(file)
			c.checkTurns(t)
		}
	})

	// A node that does not come back stops the others, until it has the previous version again.
	for _, m := range c[:2] {
		m.run("sudo cp /usr/bin/holon{,.new}; sudo mv /usr/bin/holon{.new,}")
	}
	c[0].expect("journalctl", "echo 'api-listen: 10.77.0.99:6443' | sudo tee /etc/holon/config.yaml; ! sudo holon update --timeout 3s")
	c[1].expect("m1 has not finished", "! sudo holon update --timeout 3s")
	c[0].expect("m1 runs", "sudo truncate -s 0 /etc/holon/config.yaml; sudo dpkg -i old.deb")
	c[1].expect("m2 runs", "sudo holon update")
}

// slowProbes has each readiness probe take two seconds, as a database's may. A new daemon must not wait for its answer.
func (c cluster) slowProbes() {
	c[0].run(`sudo holon patch deploy/web -p '{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null},"template":{"spec":{"containers":[{"name":"web",` +
		`"readinessProbe":{"httpGet":null,"exec":{"command":["sh","-c","sleep 2; wget -qO- 127.0.0.1:8080"]}}}]}}}}'`)
	c[0].run("sudo holon rollout status deploy/web --timeout 5m")
}

// checkTurns reads in the journals that no daemon was stopped before the previous one was up again.
func (c cluster) checkTurns(t *testing.T) {
	var lines []string
	for _, m := range c {
		last := m.run("sudo journalctl -u holon -o short-unix | grep -E 'Stopping|is up' | tail -n 2")
		lines = append(lines, strings.Split(last, "\n")...)
	}
	slices.Sort(lines)
	if order := strings.Join(lines, "\n") + "\n"; !regexp.MustCompile(`^(.*Stopping.*\n.*is up.*\n){3}$`).MatchString(order) {
		t.Errorf("the nodes did not take turns:\n%s", order)
	}
}
