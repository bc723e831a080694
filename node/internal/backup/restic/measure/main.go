// Command measure makes one backup of a directory as a node would, so that the
// benchmarks can compare its processor time and memory with restic's.
// Without a directory it only makes the repository.
//
//	RESTIC_PASSWORD=... measure REPOSITORY [DIRECTORY]
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/target"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "measure:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 && len(args) != 2 {
		return errors.New("usage: measure REPOSITORY [DIRECTORY]")
	}
	r, err := restic.Init(ctx, target.Dir(args[0]), restic.Options{Password: os.Getenv("RESTIC_PASSWORD"), Writer: "bench", Host: "bench"})
	if err != nil || len(args) == 1 {
		return err
	}
	b, err := r.Begin(ctx, args[1], restic.BackupOptions{})
	if err != nil {
		return err
	}
	defer b.Close()
	if _, err := b.Pass(ctx); err != nil {
		return err
	}
	if _, err := b.Capture(ctx); err != nil {
		return err
	}
	_, err = b.Commit(ctx, restic.Meta{})
	return err
}
