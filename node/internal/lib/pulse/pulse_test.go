package pulse

import (
	"encoding/json"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlySilenceEndsARead(t *testing.T) {
	for _, c := range []struct {
		name       string
		beats, off bool
		want       error
	}{{"with a pulse", true, false, nil}, {"without", false, false, ErrHung}, {"of an earlier version", false, true, nil}} {
		synctest.Test(t, func(t *testing.T) {
			process, daemon := net.Pipe()
			defer process.Close()
			if c.beats {
				defer Beat(process)()
			}
			defer time.AfterFunc(time.Hour, func() { _, _ = process.Write([]byte("{}")) }).Stop()
			if err := json.NewDecoder(&Reader{Conn: daemon, Off: c.off}).Decode(&struct{}{}); !errors.Is(err, c.want) {
				t.Errorf("a process %s: %v, want %v", c.name, err, c.want)
			}
		})
	}
}
