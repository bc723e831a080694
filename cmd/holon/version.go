package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"runtime/debug"
	"strings"
)

// releaseNumber is that of this release, or of the next one with -dev.
//
//go:embed VERSION
var releaseNumber string

// version is set by the Makefile, which adds the commit to the number: -X main.version=...
var version = ""

type versionInfo struct {
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	Go      string `json:"go"`
}

func readVersion() versionInfo {
	v := versionInfo{Version: cmp.Or(version, strings.TrimSpace(releaseNumber))}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Go = info.GoVersion
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v.Commit = s.Value
		}
	}
	return v
}

func (v versionInfo) String() string {
	s := fmt.Sprintf("holon %s (%s)", v.Version, v.Go)
	if v.Commit != "" {
		s += " " + v.Commit
	}
	return s
}
