package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/httpstream"
	"k8s.io/apimachinery/pkg/util/httpstream/wsstream"
	"k8s.io/apimachinery/pkg/util/remotecommand"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

const (
	// execIdleMax ends a session in which nothing is said, as the kubelet does.
	execIdleMax = 4 * time.Hour
	// execStreamsTimeout is how long a client may take to open its streams.
	execStreamsTimeout = 30 * time.Second
)

// Streams reach into the pods of any node.
type Streams interface {
	// Logs streams a container's log from the node that runs the pod.
	Logs(ctx context.Context, namespace, pod string, opts holonv1.LogOptions, w io.Writer) error
	// Exec runs a command in a container on the node that runs the pod and
	// returns its exit code.
	Exec(ctx context.Context, namespace, pod, container string, command []string, s holonv1.Stream) (int, error)
	// Attach connects to the streams that a container was started with, on the node that
	// runs the pod, until it exits or ctx ends.
	Attach(ctx context.Context, namespace, pod, container string, s holonv1.Stream) error
	// PortForward connects to a TCP port in the pod's network, on the node that runs
	// it, and carries Stdin and Stdout of s until either side has ended.
	PortForward(ctx context.Context, namespace, pod string, port int, s holonv1.Stream) error
}

// execOptions are the query parameters of exec and attach.
type execOptions struct {
	holonv1.Exec
	stdin, stdout, stderr, tty bool
}

// execOf reads the command of a request; it has none if that cannot be read.
func execOf(r *http.Request) (exec holonv1.Exec) {
	query := r.URL.Query()
	if !query.Has(holonv1.ExecParameter) {
		exec.Command = query["command"]
	} else if json.Unmarshal([]byte(query.Get(holonv1.ExecParameter)), &exec) != nil {
		return holonv1.Exec{}
	}
	return exec
}

func execOptionsOf(r *http.Request, sub string) (execOptions, error) {
	o := execOptions{
		Exec:  execOf(r),
		stdin: route.IsTrue(r, "stdin"), stdout: route.IsTrue(r, "stdout"), stderr: route.IsTrue(r, "stderr"), tty: route.IsTrue(r, "tty"),
	}
	if o.tty {
		o.stderr = false // a terminal has one output
	}
	switch {
	case sub == "exec" && len(o.Command) == 0:
		return o, apierrors.NewBadRequest("you must specify a command for the container")
	case !o.stdin && !o.stdout && !o.stderr:
		return o, apierrors.NewBadRequest("you must specify at least 1 of stdin, stdout, stderr")
	}
	return o, nil
}

// session is one connection of exec or attach, whatever its protocol. Streams that the client
// did not ask for are nil.
type session struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	outcome        io.Writer // takes the final Status
	plain          bool      // the first version of the protocol has words in its place, and only for a failure
	resize         io.Reader // JSON documents of TerminalSize; ends with the connection on WebSockets
	gone           <-chan bool
	close          func()
}

// exec serves exec and attach, which differ in whose streams they carry.
func (h *streamHandlers) exec(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := execOptionsOf(r, t.sub)
	if err != nil {
		return err
	}
	pod, err := h.findPod(t)
	if err != nil {
		return err
	}
	container, err := containerOf(pod, r.URL.Query().Get("container"))
	if err != nil {
		return err
	}
	if pod, err = h.awaitPod(r.Context(), t, func(pod *corev1.Pod) error { return canEnter(pod, container, t.sub) }); err != nil {
		return err
	}
	if t.sub == "attach" && opts.stdin && !takesInput(pod, container) {
		return apierrors.NewBadRequest(fmt.Sprintf("container %s of pod %s is without standard input (stdin: true): attach without -i, or use exec", container, pod.Name))
	}
	open := openSPDY
	switch {
	case wsstream.IsWebSocketRequest(r):
		open = openWebSocket
	case !httpstream.IsUpgradeRequest(r):
		return apierrors.NewBadRequest(t.sub + " needs a connection upgrade to WebSocket (v4 or v5 of channel.k8s.io) or SPDY/3.1")
	}
	sess, err := open(w, r, opts)
	if err != nil {
		// The library has answered, or there is no longer a connection to answer on.
		h.log.Debug(t.sub+" could not be set up", "pod", t.name, "err", err)
		return nil
	}
	defer sess.close()
	defer access.Farewell(r.Context(), sess.close)()
	code, err := h.execIn(r.Context(), sess, t, container, opts)
	if why := access.Over(r.Context()); why != nil {
		err = why
	}
	if err != nil {
		err = h.ofOwner(err, t, pod)
	}
	status := execStatus(code, err)
	outcome, _ := json.Marshal(status) // a Status always has a JSON form
	if sess.plain {
		outcome = []byte(status.Message)
	}
	_, _ = sess.outcome.Write(outcome) // nobody is there to read it, or it arrives
	return nil
}

// execIn runs the command, or attaches, and ends that when the client goes away.
func (h *streamHandlers) execIn(ctx context.Context, sess *session, t *target, container string, opts execOptions) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	var own sync.WaitGroup
	defer func() {
		cancel()
		sess.closeResize()
		own.Wait()
	}()
	sizes := make(chan holonv1.TerminalSize)
	if sess.resize != nil {
		own.Go(func() {
			defer close(sizes)
			readSizes(ctx, sess.resize, sizes)
			if sess.gone == nil {
				cancel() // on a WebSocket this channel ends with the connection
			}
		})
	}
	if sess.gone != nil {
		own.Go(func() {
			select {
			case <-sess.gone:
				cancel()
			case <-ctx.Done():
			}
		})
	}
	streams := holonv1.Stream{
		Stdin: sess.stdin, Stdout: sess.stdout, Stderr: sess.stderr, TTY: opts.tty, Resize: sizes,
		Actor: access.ActorOf(ctx), As: opts.ExecAs,
	}
	if t.sub == "attach" {
		return 0, h.backend.Attach(ctx, t.namespace, t.name, container, streams)
	}
	return h.backend.Exec(ctx, t.namespace, t.name, container, opts.Command, streams)
}

// closeResize frees whoever reads the sizes.
func (s *session) closeResize() {
	switch c := s.resize.(type) {
	case httpstream.Stream:
		_ = c.Reset() // closing it would end only what we write
	case io.Closer:
		_ = c.Close() // ends the pipe that it is read from
	}
}

func readSizes(ctx context.Context, from io.Reader, to chan<- holonv1.TerminalSize) {
	decoder := json.NewDecoder(from)
	for {
		var size holonv1.TerminalSize
		if decoder.Decode(&size) != nil {
			return
		}
		select {
		case to <- size:
		case <-ctx.Done():
			return
		}
	}
}

// execStatus is how a command ended, in the words that clients of the kubelet know.
func execStatus(code int, err error) metav1.Status {
	switch {
	case err != nil:
		return statusOf(err)
	case code == 0:
		return metav1.Status{Status: metav1.StatusSuccess}
	}
	return metav1.Status{
		Status: metav1.StatusFailure, Reason: remotecommand.NonZeroExitCodeReason,
		Message: fmt.Sprintf("command terminated with non-zero exit code: exit status %d", code),
		Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{
			{Type: remotecommand.ExitCodeCauseType, Message: strconv.Itoa(code)},
		}},
	}
}
