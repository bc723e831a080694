package cli

import (
	"cmp"
	"context"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/internal/typed"
	"holon/node/api/holonv1"
)

const (
	// CopyPoll is how often a node is asked about a copy, and CopySilence how long it may fail to answer.
	CopyPoll    = 200 * time.Millisecond
	CopySilence = time.Minute
)

// A CopyStep is how far a move, a conversion or a transfer is. All three have the same phases.
type CopyStep struct {
	Phase       string
	Words       string // in place of those of the phase
	Done, Total int64
}

func (b *Bar) showCopy(s CopyStep) {
	switch s.Phase {
	case holonv1.TransferCopying:
		b.Show(cmp.Or(s.Words, "copying the files"), s.Done, s.Total)
	case holonv1.TransferFinishing:
		b.Show(cmp.Or(s.Words, "copying the last changes"), s.Done, s.Total)
	case holonv1.TransferStopping:
		b.Show(cmp.Or(s.Words, "stopping the pods"), 0, 0)
	default:
		b.Show(cmp.Or(s.Words, b.step), 0, 0)
	}
}

// FollowCopy shows a copy until it is over. step says how it was at the last answer, and ask gets the next one. It fails if
// the node no longer knows the copy, or has not answered for CopySilence.
func FollowCopy(ctx context.Context, w io.Writer, step func() (_ CopyStep, over bool), ask func() error) error {
	bar := NewBar(w)
	defer bar.Clear()
	for heard := time.Now(); ; {
		now, over := step()
		if over {
			return nil
		}
		bar.showCopy(now)
		if err := typed.Pause(ctx, CopyPoll); err != nil {
			return err
		}
		switch err := ask(); {
		case err == nil:
			heard = time.Now()
		case apierrors.IsNotFound(err) || time.Since(heard) > CopySilence:
			return err
		}
	}
}
