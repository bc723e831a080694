package process

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/runtime/process/proc"
	"holon/runtime/process/shim"
	"holon/runtime/process/statefile"
	"holon/testnet/golden"
)

func goldenSpec() runtime.Spec {
	return runtime.Spec{
		ID: "r1", Namespace: "default", Name: "web-1", UID: "u", Slot: "s/0", Hostname: "web", HostIP: "192.0.2.1", Labels: map[string]string{"a": "b"},
		Containers: []runtime.Container{{
			Name: "app", Command: []string{"run"}, Args: []string{"x"}, Env: []runtime.Env{{Name: "A", Value: "b"}, {Name: "S", Secret: true}, {Name: "IP", PodIP: true}},
			Ports: []runtime.Port{{Name: "http", ContainerPort: 80, HostPort: 8080, Protocol: "TCP"}}, Mounts: []runtime.Mount{{Volume: "v", Path: "/v", ReadOnly: true}},
			CPULimit: 100, CPURequest: 50, MemLimit: 1 << 20,
		}},
		Volumes: []runtime.Volume{{Name: "v", Secret: true}},
	}
}

func TestGoldenFormats(t *testing.T) {
	file := func(name string, value statefile.Versioned, empty func() statefile.Versioned) golden.Format {
		return golden.Format{
			Name: name, Text: true,
			Make: func(t *testing.T) []byte {
				*value.FileVersion() = statefile.Version
				text, err := json.MarshalIndent(value, "", " ")
				if err != nil {
					t.Fatal(err)
				}
				return bytes.Replace(text, []byte("{"), []byte("{\n \"Later\": 1,"), 1) // a field of a later holon
			},
			Read: func(b []byte) (string, error) {
				into := empty()
				err := statefile.Decode(bytes.NewReader(b), into)
				text, err2 := json.MarshalIndent(into, "", " ")
				return string(text), errors.Join(err, err2)
			},
		}
	}
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	golden.Check(t, file("pod.v1", &podRecord{Spec: goldenSpec(), IP: "192.0.2.7"}, func() statefile.Versioned { return &podRecord{} }))
	golden.Check(t, file("start.v1", &shim.Order{
		Argv: []string{"run", "x"}, Env: []string{"A=b"}, SecretEnv: []string{"S"}, WorkingDir: "/d", PodDir: "/d", PodIP: "192.0.2.7", Private: true,
		Mounts: []shim.Mount{{Source: "/s", Target: "/t", Host: "/h", ReadOnly: true}}, LogBytesMax: 1, Notes: []string{"note"},
		Cgroups: shim.Cgroups{V2: true, Track: "/g"}, Forwards: []shim.Forward{{}},
		Listens: []shim.Listen{{IP: "192.0.2.7", Port: 80, Protocol: "TCP"}},
	}, func() statefile.Versioned { return &shim.Order{} }))
	golden.Check(t, file("state.v1", &shim.State{
		Phase: shim.Exited, Shim: proc.ID{PID: 7, Start: 8}, Main: proc.ID{PID: 9, Start: 10},
		StartedAt: at, FinishedAt: at, ExitCode: 137, OOMKilled: true, Message: "m",
	}, func() statefile.Versioned { return &shim.State{} }))
}

// Files of a later version are refused in words, those without a version read.
func TestVersionsOfFiles(t *testing.T) {
	for text, want := range map[string]string{`{"Version":2}`: "version 2", `{"Version":1}`: "", `{"Phase":"exited"}`: ""} {
		err := statefile.Decode(strings.NewReader(text), &shim.State{})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzFiles: files that anything may have happened to do no harm.
func FuzzFiles(f *testing.F) {
	f.Add([]byte(`{"Version":1,"Spec":{"ID":"r","Containers":[{"Name":"c","Ports":[{"ContainerPort":80}]}]},"IP":"127.0.0.1"}`))
	f.Add([]byte(`{"Phase":"running","Shim":{"PID":1,"Start":2}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		var state shim.State
		var order shim.Order
		_ = statefile.Decode(bytes.NewReader(b), &state)
		_ = statefile.Decode(bytes.NewReader(b), &order)
		p := &pod{}
		if statefile.Decode(bytes.NewReader(b), &p.record) == nil {
			_ = p.build("192.0.2.1", true)
		}
		_ = fmt.Sprint(state, order)
	})
}
