package image

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"holon/node/image/internal/transfer"
	"holon/p2p"
	"holon/runtime"
)

// Serve answers one stream of another node.
func (s *Store) Serve(ctx context.Context, _ p2p.PeerID, st p2p.Stream) {
	defer st.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	defer context.AfterFunc(ctx, st.Reset)() // stopped before the Close above
	in := bufio.NewReaderSize(st, requestMax)
	line, err := in.ReadSlice('\n')
	if err != nil {
		st.Reset()
		return
	}
	req, err := decodeRequest(line)
	if err != nil {
		st.Reset()
		return
	}
	switch req.Op {
	case opAsk, opList, opLayers:
		err = s.answer(ctx, st, req)
	case opVouch, opRemove:
		err = s.care(ctx, st, req)
	case opRead:
		err = s.send(ctx, transfer.NewWriter(impatient{st}), req)
	case opBlobs:
		err = s.send(ctx, transfer.NewCompressingWriter(impatient{st}), req)
	case opGet:
		err = s.obey(ctx, transfer.NewWriter(st), req)
	case opPull:
		err = s.pullFor(ctx, transfer.NewWriter(st), req)
	default:
		err = errors.New("unknown request")
	}
	if err != nil {
		st.Reset()
	}
}

// sendStall is how long a client may take no data, while it holds one of the few permits. It is long because a transport
// takes data in large steps.
const sendStall = 10 * time.Minute

// impatient resets its stream when a write has waited for sendStall.
type impatient struct{ st p2p.Stream }

func (i impatient) Write(p []byte) (int, error) {
	defer time.AfterFunc(sendStall, i.st.Reset).Stop()
	return i.st.Write(p)
}

// answer answers ask, list and layers.
func (s *Store) answer(ctx context.Context, w io.Writer, req request) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	release, err := take(ctx, s.answers)
	if err != nil {
		return err
	}
	defer release()
	if req.Op == opList {
		list, err := s.cfg.Images.Images(ctx)
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(list)
	}
	if req.Op == opLayers {
		layers, err := s.layersOf(ctx, req.ID)
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(layers)
	}
	i, err := s.cfg.Images.FindImage(ctx, req.Ref)
	if err != nil && runtime.KindOf(err) != runtime.ImageMissing {
		return err
	}
	if !req.Config {
		i.Config = nil
	}
	o := offerOf(i)
	if o.ID != "" {
		layers, _ := s.layersOf(ctx, o.ID) // without them, the whole archive is on offer
		o.Layered, o.Micros = len(layers) > 0, time.Since(began).Microseconds()
	}
	return json.NewEncoder(w).Encode(o)
}

func offerOf(i runtime.Image) offer {
	o := offer{ID: i.ID, Size: i.Size, Used: i.Used, Name: i.As, Digests: i.Digests[:min(len(i.Digests), digestsMax)], Config: i.Config}
	if i.Note != nil {
		o.Sources = i.Note.Sources
	}
	return o
}

// send sends what the client lacks of an image's archive, or of its blobs.
func (s *Store) send(ctx context.Context, out *transfer.Writer, req request) error {
	release, ok := tryTake(s.served)
	if !ok {
		return out.End(transfer.End{Busy: true, Error: "it is already sending as many images as it can"})
	}
	defer release()
	// A runtime saves all of an image before it hands out the first byte. A client that
	// is gone ends ctx.
	defer every(ctx, transfer.WaitEvery, func() { out.Wait("saving the image") })()
	if req.Op == opBlobs {
		return s.sendLayers(ctx, out, req)
	}
	from := transfer.Position{Offset: req.Offset, SHA256: req.Prefix}
	return transfer.Send(out, from, func(w io.Writer) error { return s.cfg.Images.SaveImage(ctx, req.ID, w) })
}

// every calls f now and then until it is told to stop.
func every(ctx context.Context, d time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() {
		tick := time.NewTicker(d)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				f()
			}
		}
	})
	return func() {
		cancel()
		group.Wait()
	}
}

// obey brings an image here because another node's user wants it here.
func (s *Store) obey(ctx context.Context, out *transfer.Writer, req request) error {
	release, ok := tryTake(s.orders)
	if !ok {
		return out.End(transfer.End{Busy: true, Error: "it is already getting as many images as it can"})
	}
	defer release()
	if i, err := s.cfg.Images.FindImage(ctx, req.Ref); err == nil && (req.ID == "" || i.ID == req.ID) {
		return out.End(transfer.End{Size: i.Size})
	}
	t := s.Bring(req.Ref, Wanted{ID: req.ID})
	defer every(ctx, sayEvery, func() { out.Wait(t.Words()) })()
	r, err := t.Await(ctx)
	if err != nil {
		return out.End(transfer.End{Error: err.Error()})
	}
	return out.End(transfer.End{Size: r.Image.Size})
}

const sayEvery = time.Second

// Await waits for the end.
func (t *Transfer) Await(ctx context.Context) (Result, error) {
	select {
	case <-t.done:
		return t.result, t.result.Err
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
}
