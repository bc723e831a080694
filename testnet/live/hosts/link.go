package hosts

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Shape is what a thin link does in each direction.
type Shape struct {
	BitsPerSecond int
	Delay         time.Duration
	Loss          float64       // of the frames
	Queue         time.Duration // frames that would wait longer are dropped
}

// Link is a thin link between a host and the wire. Many kernels lack netem, so this process carries its frames, from one tap to another.
type Link struct {
	// Down and Up count the bytes that were sent to the host and by it, with their headers and those that were dropped.
	Down, Up atomic.Int64

	host     *Host
	taps     [2]*os.File // on the wire, and at the host
	carrying sync.WaitGroup
}

// Narrow puts a running host behind a link, until that is closed. The host must keep its power meanwhile.
func (h *Host) Narrow(ctx context.Context, s Shape) (*Link, error) {
	l := &Link{host: h}
	err := visit(h.fabric.first.id(), l.openTaps)
	if err == nil {
		const script = `ip link add %[1]s-side type bridge mcast_snooping 0 forward_delay 0; ip link set %[1]s-side up
ip link set %[1]s-tap0 master br0 up; ip link set %[1]s-tap1 master %[1]s-side up; ip link set %[1]s master %[1]s-side`
		_, err = h.fabric.first.script(ctx, fmt.Sprintf(script, h.Name))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("a thin link for %s: %w", h.Name, err), l.Close(ctx))
	}
	l.carry(l.taps[0], l.taps[1], s, &l.Down)
	l.carry(l.taps[1], l.taps[0], s, &l.Up)
	return l, nil
}

func (l *Link) openTaps() error {
	for i := range l.taps {
		request, err := unix.NewIfreq(fmt.Sprint(l.host.Name, "-tap", i))
		if err != nil {
			return err
		}
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
			unix.Close(fd)
			return err
		}
		l.taps[i] = os.NewFile(uintptr(fd), request.Name())
	}
	return nil
}

// carry runs one direction until its tap is closed.
func (l *Link) carry(from, to *os.File, s Shape, sent *atomic.Int64) {
	type flying struct {
		frame   []byte
		arrives time.Time
	}
	const frameMax, flyingMax = 2048, 1 << 14
	air := make(chan flying, flyingMax)
	l.carrying.Go(func() {
		defer close(air)
		for free := time.Now(); ; { // when all that is queued has left
			frame := make([]byte, frameMax)
			n, err := from.Read(frame)
			if err != nil {
				return
			}
			sent.Add(int64(n))
			wait := max(time.Until(free), 0)
			if wait > s.Queue {
				continue
			}
			if free = time.Now().Add(wait + time.Duration(8*n)*time.Second/time.Duration(s.BitsPerSecond)); rand.Float64() >= s.Loss {
				air <- flying{frame[:n], free.Add(s.Delay)}
			}
		}
	})
	l.carrying.Go(func() {
		for f := range air {
			time.Sleep(time.Until(f.arrives))
			_, _ = to.Write(f.frame) // one more that is lost
		}
	})
}

// Close puts the host on the wire again.
func (l *Link) Close(ctx context.Context) error {
	for _, tap := range l.taps {
		if tap != nil {
			tap.Close()
		}
	}
	l.carrying.Wait()
	_, err := l.host.fabric.first.script(ctx, fmt.Sprintf("ip link set %[1]s master br0; ip link del %[1]s-side", l.host.Name))
	return err
}
