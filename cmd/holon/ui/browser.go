package ui

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"os"
	"os/exec"
	"syscall"
)

// openBrowser shows a link in the user's browser. Every local user can read a command line, so the browser is
// given a private file that leads to the link. tidy removes that file.
func openBrowser(link string) (tidy func(), err error) {
	tidy = func() {}
	if cmp.Or(os.Getenv("BROWSER"), os.Getenv("DISPLAY"), os.Getenv("WAYLAND_DISPLAY")) == "" {
		return tidy, errors.New("there is no display")
	}
	file, err := os.CreateTemp("", "holon-console-*.html")
	if err != nil {
		return tidy, err
	}
	defer file.Close()
	tidy = func() { os.Remove(file.Name()) }
	if _, err := fmt.Fprintf(file, `<!doctype html><meta http-equiv="refresh" content="0;url=%s">`, html.EscapeString(link)); err != nil {
		return tidy, err
	}
	browser := exec.Command(cmp.Or(os.Getenv("BROWSER"), "xdg-open"), "file://"+file.Name())
	browser.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C here must not close it
	if err := browser.Start(); err != nil {
		return tidy, err
	}
	return tidy, browser.Process.Release()
}
