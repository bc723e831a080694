package session

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/runtime"
	"holon/testnet/golden"
)

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "session.v1",
		Make: func(t *testing.T) []byte {
			line, err := json.Marshal(sessionRequest{Run: "r1", Container: "app", Logs: &runtime.LogOptions{Tail: 5, Follow: true}, Command: []string{"sh"}, TTY: true, Stdin: true, Actor: access.Actor{User: "u"}})
			if err != nil {
				t.Fatal(err)
			}
			b := append(line, '\n')
			b = append(b, frameStdout, 0, 0, 0, 2, 'h', 'i', frameResult, 0, 0, 0, 14)
			return append(b, `{"exitCode":3}`...)
		},
		Read: func(b []byte) (string, error) {
			line, rest, _ := bytes.Cut(b, []byte("\n"))
			var req sessionRequest
			err := json.Unmarshal(line, &req)
			r := bytes.NewReader(rest)
			_, out, err1 := readFrame(r)
			_, end, err2 := readFrame(r)
			var result sessionResult
			err3 := json.Unmarshal(end, &result)
			return fmt.Sprintf("run %s container %s logs %+v command %v tty %t stdin %t user %s\nstdout %q\nexit code %d\n",
				req.Run, req.Container, *req.Logs, req.Command, req.TTY, req.Stdin, req.User, out, result.ExitCode), errors.Join(err, err1, err2, err3)
		},
	})
}

func FuzzSessionFrame(f *testing.F) {
	f.Add([]byte{frameStdin, 0, 0, 0, 1, 'x'})
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, payload, err := readFrame(bytes.NewReader(b)); err == nil && len(payload) > sessionFrameMax {
			t.Fatalf("%d bytes", len(payload))
		}
	})
}

// FuzzSessionRequest: whatever a member asks for, it is a session of one kind, of which a user
// of no rights gets none.
func FuzzSessionRequest(f *testing.F) {
	f.Add([]byte(`{"run":"r","container":"c","command":["id"],"user":"eve","groups":["devs"],"namespace":"default","pod":"p"}`))
	f.Add([]byte(`{"run":"r","logs":{"Tail":1},"port":80,"attach":true,"user":"eve"}`))
	n := &Broker{cfg: Config{Cache: cache.New(1, 1, nil)}}
	n.cfg.Access = access.New(n.cfg.Cache, func() (time.Time, bool) { return time.Time{}, false })
	f.Fuzz(func(t *testing.T, line []byte) {
		var req sessionRequest
		if json.Unmarshal(line, &req) != nil {
			return
		}
		if _, _, err := n.mayUse(t.Context(), &req); err == nil {
			t.Fatalf("%s for %+v of a node without pods", req.what(), req)
		}
		_, over, err := n.cfg.Access.Use(t.Context(), req.Actor, req.Namespace, req.Pod, req.what())
		if over(); err == nil && !slices.Contains(req.Groups, access.AdminGroup) {
			t.Fatalf("%+v may %s", req.Actor, req.what())
		}
	})
}
