// Package targettest starts real servers for backups on loopback. Each returns
// its URL, the credentials for it, and the directory in which its files are.
package targettest

import (
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"

	"holon/node/internal/backup/target"
	"holon/testnet/testenv"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// S3 starts `rclone serve s3`, which `make test-volumes` provides.
func S3(t testing.TB) (target.URL, target.Credentials, string) {
	t.Helper()
	testenv.Need(t, testenv.Hours, testenv.Program("rclone"))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	address, dir := l.Addr().String(), t.TempDir()
	must(t, l.Close())
	c := target.Credentials{AccessKeyID: "tester", SecretAccessKey: "secret-of-the-test"}
	cmd := exec.Command("rclone", "serve", "s3", "--config", os.DevNull, "--addr", address, "--auth-key", c.AccessKeyID+","+c.SecretAccessKey, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	testenv.Eventually(t, "rclone listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return target.URL{Kind: target.KindS3, HTTP: true, Host: address, Bucket: "backups", Path: "holon"}, c, filepath.Join(dir, "backups", "holon")
}

// SFTP starts an SSH server whose only service is OpenSSH's sftp-server, with
// these flags. It accepts both the key and the password of the credentials.
func SFTP(t testing.TB, flags ...string) (target.URL, target.Credentials, string) {
	t.Helper()
	programs := []string{"/usr/lib/openssh/sftp-server", "/usr/libexec/openssh/sftp-server", "/usr/lib/ssh/sftp-server"}
	found := max(0, slices.IndexFunc(programs, func(p string) bool { _, err := os.Stat(p); return err == nil }))
	testenv.Need(t, testenv.Program(programs[found]))
	config, c := sshServer(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	dir := t.TempDir()
	var (
		accepting, serving sync.WaitGroup
		conns              []net.Conn
	)
	accepting.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conns = append(conns, conn)
			serving.Go(func() { serveSFTP(conn, config, exec.Command(programs[found], flags...)) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		accepting.Wait()
		for _, conn := range conns {
			conn.Close()
		}
		serving.Wait()
	})
	return target.URL{Kind: target.KindSFTP, User: "tester", Host: l.Addr().String(), Path: dir}, c, dir
}

func sshServer(t testing.TB) (*ssh.ServerConfig, target.Credentials) {
	newKey := func() (ssh.Signer, string) {
		_, key, err := ed25519.GenerateKey(nil)
		must(t, err)
		signer, err := ssh.NewSignerFromKey(key)
		must(t, err)
		block, err := ssh.MarshalPrivateKey(key, "")
		must(t, err)
		return signer, string(pem.EncodeToMemory(block))
	}
	host, _ := newKey()
	user, private := newKey()
	c := target.Credentials{SSHKey: private, SSHPassword: "password of the test", HostKey: string(ssh.MarshalAuthorizedKey(host.PublicKey()))}
	admit := func(ok bool) (*ssh.Permissions, error) {
		if !ok {
			return nil, errors.New("unknown")
		}
		return &ssh.Permissions{}, nil
	}
	config := &ssh.ServerConfig{
		PasswordCallback: func(_ ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
			return admit(string(password) == c.SSHPassword)
		},
		PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			return admit(slices.Equal(key.Marshal(), user.PublicKey().Marshal()))
		},
	}
	config.AddHostKey(host)
	return config, c
}

// serveSFTP runs the server on the first channel, once that asks for a subsystem.
func serveSFTP(conn net.Conn, config *ssh.ServerConfig, server *exec.Cmd) {
	defer conn.Close()
	_, channels, global, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(global) // ends with conn
	first, ok := <-channels
	if !ok {
		return
	}
	channel, requests, err := first.Accept()
	if err != nil {
		return
	}
	if request, ok := <-requests; ok && request.Type == "subsystem" && request.Reply(true, nil) == nil {
		server.Stdin, server.Stdout = channel, channel
		_ = server.Run() // the client sees what went wrong
	}
}
