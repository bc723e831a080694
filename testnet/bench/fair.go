package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// This file has what a run must meet before its figures are written to the manual.
const (
	roundsMin = 5
	// busyMax is the share of all cores that may be in use when a row begins. The load average would still show the row before.
	busyMax       = 0.05
	busyWindow    = 2 * time.Second
	quietPatience = 2 * time.Minute
)

const onlyPrint = "without -out the figures are only printed, and anything goes"

// fairOptions refuses a run that measures too little.
func fairOptions(o options) error {
	if o.quick || min(o.rounds, o.cuts) < roundsMin {
		return fmt.Errorf("a report needs full sizes, and at least %d rounds and cuts; %s", roundsMin, onlyPrint)
	}
	return nil
}

// cleanCommit is the commit that a program was built from. The report itself may differ from it, since it takes two runs.
func cleanCommit(ctx context.Context, report, programVersion string) (string, error) {
	git := func(args ...string) (string, error) {
		cmd := exec.CommandContext(ctx, "git", args...)
		cmd.Dir = filepath.Dir(report)
		out, err := output(cmd)
		return strings.TrimSpace(out), err
	}
	changed, err := git("status", "--porcelain", "--", ":/", ":(exclude)"+filepath.Base(report))
	if err != nil {
		return "", err
	}
	if changed != "" {
		return "", fmt.Errorf("a report is of one commit, and these files are not committed; %s:\n%s", onlyPrint, changed)
	}
	commit, err := git("rev-parse", "--short", "HEAD")
	if err != nil {
		return "", err
	}
	if tags, err := git("tag", "--points-at", "HEAD"); err != nil || !builtFrom(programVersion, commit, strings.Fields(tags)) {
		return "", errors.Join(err, fmt.Errorf("the program says %q, and the tree is at %s; run 'make build'", programVersion, commit))
	}
	return commit, nil
}

// builtFrom also knows releases, whose version is their tag.
func builtFrom(version, commit string, tags []string) bool {
	for _, tag := range tags {
		if strings.Contains(version+" ", " "+strings.TrimPrefix(tag, "v")+" ") {
			return true
		}
	}
	return strings.Contains(version, commit)
}

// awaitQuiet waits for what the last row has left to end, and fails if something else keeps the machine busy.
func awaitQuiet(ctx context.Context, patience time.Duration) error {
	return awaitEvery(ctx, lookEvery, patience, func() error {
		before, err := os.ReadFile("/proc/stat")
		if err := errors.Join(err, sleep(ctx, busyWindow)); err != nil {
			return err
		}
		after, err := os.ReadFile("/proc/stat")
		if busy := busyShare(string(before), string(after)); err == nil && busy > busyMax {
			return fmt.Errorf("other programs use %.0f%% of the processors, and a report allows %.0f%%; %s", 100*busy, 100*busyMax, onlyPrint)
		}
		return err
	})
}

// busyShare compares two texts of /proc/stat. Waiting for a disk and time that a hypervisor gave to others count as busy.
func busyShare(before, after string) float64 {
	const idle, last = 4, 8 // the fields after the last are counted twice
	var all, free float64
	was, is := strings.Fields(before), strings.Fields(after)
	for i := 1; i <= last; i++ {
		a, _ := strconv.ParseFloat(was[i], 64)
		b, _ := strconv.ParseFloat(is[i], 64)
		if all += b - a; i == idle {
			free = b - a
		}
	}
	return 1 - free/all
}
