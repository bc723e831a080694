package main

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
)

const etcdMembers = 3

// startEtcd starts the members of the control planes, with their default settings, and returns where their clients find them.
func (k *kubernetes) startEtcd() (urls []string, err error) {
	ports, err := freePorts(2 * etcdMembers)
	if err != nil {
		return nil, err
	}
	var initial []string
	for i := range etcdMembers {
		initial = append(initial, fmt.Sprintf("m%d=http://127.0.0.1:%d", i, ports[i]))
	}
	for i := range etcdMembers {
		name, peer, _ := strings.Cut(initial[i], "=")
		client := fmt.Sprint("http://127.0.0.1:", ports[etcdMembers+i])
		if err := k.start("etcd",
			"--name", name, "--data-dir", filepath.Join(k.dir, name), "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--listen-client-urls", client, "--advertise-client-urls", client, "--initial-cluster", strings.Join(initial, ","),
		); err != nil {
			return nil, err
		}
		urls = append(urls, client)
	}
	return urls, nil
}

// freePorts finds ports of loopback that nobody listens on now.
func freePorts(n int) ([]int, error) {
	var ports []int
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // all at the end, so that no port comes twice
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}
