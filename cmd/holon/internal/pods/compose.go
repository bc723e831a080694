package pods

import (
	"context"
	"time"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose"
	"holon/node/api/holonv1"
)

// ForCompose lends exec, cp and the end of run to `holon compose`.
func ForCompose(a *client.App) compose.Containers {
	const startTimeout = 15 * time.Minute
	return compose.Containers{
		Exec: func(ctx context.Context, c *client.Client, in compose.Container, command holonv1.Exec, s compose.Streams) error {
			onStreamError(func(error) {}) // the command need not read all its input
			o := execOptions{stdin: s.Stdin, tty: s.TTY, container: in.Name, as: command.ExecAs}
			return stream(ctx, a, c, o, podPath(in.Pod)+"/exec", command.Command)
		},
		Copy: func(ctx context.Context, c *client.Client, in compose.Container, from, to string, upload bool) error {
			return transfer{a, c, in.Pod, in.Name}.copy(ctx, from, to, upload)
		},
		Attend: func(ctx context.Context, c *client.Client, pod string, s compose.Streams) error {
			return attachToPod(ctx, a, c, runOptions{execOptions: execOptions{stdin: s.TTY, tty: s.TTY}, feed: s.Stdin && !s.TTY, startTimeout: startTimeout}, pod)
		},
	}
}
