package api

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/gorilla/websocket"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/httpstream/wsstream"
	"k8s.io/apimachinery/pkg/util/remotecommand"
)

// base64V4 is v4.channel.k8s.io for clients that cannot send bytes.
const base64V4 = "v4." + wsstream.Base64ChannelWebSocketProtocol

// serveChannels carries one connection to each port that the query names, in two channels of a
// WebSocket: what is said, and an error in words. Both begin with the port, in two bytes. The
// client ends all by closing the socket; it has no way to end one side.
func (f *forwarding) serveChannels(w http.ResponseWriter, r *http.Request) error {
	ports, err := portsIn(r)
	if err != nil {
		return err
	}
	if offers := websocket.Subprotocols(r); len(offers) > 0 &&
		!slices.Contains(offers, remotecommand.StreamProtocolV4Name) && !slices.Contains(offers, base64V4) {
		return apierrors.NewBadRequest(fmt.Sprintf("port-forward by WebSocket speaks %s, %s and %s, not %s",
			remotecommand.StreamProtocolV4Name, base64V4, tunnelled[0], strings.Join(offers, ", ")))
	}
	var channels []wsstream.ChannelType
	for range ports {
		channels = append(channels, wsstream.ReadWriteChannel, wsstream.WriteChannel)
	}
	conn := wsstream.NewConn(map[string]wsstream.ChannelProtocolConfig{
		"": {Binary: true, Channels: channels}, remotecommand.StreamProtocolV4Name: {Binary: true, Channels: channels},
		base64V4: {Channels: channels},
	})
	conn.SetIdleTimeout(execIdleMax)
	_, streams, err := conn.Open(w, r)
	if err != nil {
		f.streams.log.Debug("port-forward could not be set up", "pod", f.target.name, "err", err)
		return nil // the library has answered
	}
	defer conn.Close()
	var all sync.WaitGroup
	defer all.Wait()
	for i, port := range ports {
		all.Go(func() { f.carryChannels(port, streams[2*i], streams[2*i+1]) })
	}
	return nil
}

func (f *forwarding) carryChannels(port int, data, words io.ReadWriteCloser) {
	defer data.Close()
	defer words.Close()
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	for _, channel := range []io.Writer{data, words} {
		if _, err := channel.Write(binary.LittleEndian.AppendUint16(nil, uint16(port))); err != nil {
			return // the client is gone
		}
	}
	f.connect(ctx, port, channelOf{data, cancel}, words)
}

// channelOf ends a connection when its client has hung up.
type channelOf struct {
	io.ReadWriter
	over func()
}

func (c channelOf) Read(p []byte) (int, error) {
	n, err := c.ReadWriter.Read(p)
	if err != nil {
		c.over()
	}
	return n, err
}

// portsIn reads the query parameter ports, which may be repeated or a list.
func portsIn(r *http.Request) (ports []int, err error) {
	for _, text := range strings.Split(strings.Join(r.URL.Query()["ports"], ","), ",") {
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil || port == 0 {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("ports: %q is no port; a WebSocket of %s needs ?ports=80, or several", text, remotecommand.StreamProtocolV4Name))
		}
		ports = append(ports, int(port))
	}
	if len(ports) > forwardsMax {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("ports: %d are more than %d", len(ports), forwardsMax))
	}
	return ports, nil
}
