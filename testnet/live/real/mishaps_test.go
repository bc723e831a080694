package real

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// TestCommandsThatGoWrong has real terminals, signals and waits, which TestNoCommandLosesData does without.
func TestCommandsThatGoWrong(t *testing.T) {
	t.Parallel()
	y := newTally(t)
	fails := func(line, says string) {
		t.Helper()
		if out := y.do("! { " + line + "; }"); !strings.Contains(out, says) {
			t.Fatalf("%s does not say %q:\n%s", line, says, out)
		}
	}
	// signalAt sends a signal as soon as a command prints some words, and then reads no more of it.
	signalAt := func(signal, words, command string) {
		t.Helper()
		y.do(fmt.Sprintf(`sh -c 'echo $$ >pid; exec env --default-signal holon %s' 2>&1 | { grep -q '%s' && kill -%s $(cat pid); }`, command, words, signal))
	}
	fails("holon compose up --from-docker", "data would start empty")
	y.do("holon compose up")
	y.open()

	t.Log("a restart loses its terminal, and another is killed")
	for _, signal := range []string{"HUP", "KILL"} {
		signalAt(signal, "first stopped", "compose restart")
		y.kept()
	}

	t.Log("a move is killed while the services are stopped, and nobody comes")
	killAtLastCopy := func(body string) string {
		if strings.Contains(body, `"finish":true`) {
			y.try("kill -KILL $(cat pid)")
		}
		return body
	}
	if _, err := (&commandTrial{command: replicate}).play(y, -1, leftAlone, killAtLastCopy, patience); err == nil {
		t.Fatal("it was not killed")
	}
	y.kept()
	y.until("the status names the command", "holon compose -p tally up --replicated", func(ctx context.Context) (string, error) { return unfinished(ctx, y.host) })

	t.Log("one terminal waits at the question while another does the move")
	fails(`touch late; { until grep -q y/N late; do sleep 0.2; done; holon `+replicate+` >&2; echo y; sleep 5; } | script -qfec 'holon compose up --replicated' late`,
		"has changed since this command made its plan")
	y.do("holon compose restart")
	y.kept()

	t.Log("a side service crashes after the switch")
	fails("holon "+moveBack+" --profile crashing", "The data has moved, and stays there")
	y.kept()
	y.do("holon compose down mailer")

	t.Log("a move loses its terminal after the switch, is repeated, and later reversed")
	signalAt("HUP", "first configured", replicate)
	y.do("holon " + replicate)
	y.kept()
	y.do("holon " + moveBack)
	y.kept()
	if command, err := unfinished(t.Context(), y.host); command != "" || err != nil {
		t.Errorf("the status still names %q: %v", command, err)
	}
}
