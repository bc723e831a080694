package compose

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

const (
	logStreamsMax = 48       // well below what two nodes carry between them
	lineBytesMax  = 64 << 10 // longer lines are wrapped
)

type logOptions struct {
	follow, timestamps, noPrefix bool
	tail                         string
	since                        time.Duration
}

func (c *commands) logsCommand() *cobra.Command {
	var o logOptions
	cmd := &cobra.Command{
		Use:   "logs [SERVICE...]",
		Short: "Print the logs of the services",
		Example: `  holon compose logs
  holon compose -f shop.yaml logs -f --tail 20 web`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := strconv.ParseUint(o.tail, 10, 31); err != nil && o.tail != "all" {
				return term.Usagef("--tail %q is neither a number of lines nor \"all\"", o.tail)
			}
			// In Compose, -f names a file before the subcommand and means "follow" after it. Here both arrive as one flag,
			// and the files as arguments.
			given, _ := cmd.Flags().GetCount("follow")
			for ; given > 0 && len(args) > 0 && isFileName(args[0]); given-- {
				c.sources, args = append(c.sources, args[0]), args[1:]
			}
			o.follow = given > 0
			if c.meansTail(cmd.Context()) {
				o.tail, c.Namespace = c.Namespace, ""
			}
			k, err := c.openWith(cmd.Context(), args)
			if err != nil {
				return err
			}
			return c.logs(cmd.Context(), k, args, o)
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&c.sources, "file", nil, "Compose file")
	f.CountP("follow", "f", "keep printing new lines``") // the quotes keep "count" out of the help
	f.StringVar(&o.tail, "tail", "all", "number of lines from the end of each log")
	f.DurationVar(&o.since, "since", 0, "only lines newer than this, such as 5m")
	f.BoolVarP(&o.timestamps, "timestamps", "t", false, "start each line with its timestamp")
	f.BoolVar(&o.noPrefix, "no-log-prefix", false, "leave out the names of the services")
	return cmd
}

// meansTail reports whether -n is Docker's, which is --tail. It is holon's if the project is in a namespace of that name.
func (c *commands) meansTail(ctx context.Context) bool {
	if _, err := strconv.ParseUint(c.Namespace, 10, 31); err != nil && c.Namespace != "all" {
		return false
	}
	k, err := c.open(ctx)
	if err != nil {
		return false
	}
	workloads, _ := k.list(ctx, workloadKinds) // a namespace that the user may not see is not meant either
	return len(workloads) == 0
}

func isFileName(word string) bool {
	if word == "-" || slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(word)) {
		return true
	}
	text, err := os.ReadFile(word)
	return err == nil && IsFile(text)
}

func (o *logOptions) query() url.Values {
	q := url.Values{"follow": {strconv.FormatBool(o.follow)}, "timestamps": {strconv.FormatBool(o.timestamps)}}
	if o.tail != "all" {
		q.Set("tailLines", o.tail)
	}
	if o.since > 0 {
		q.Set("sinceSeconds", strconv.Itoa(int(math.Ceil(o.since.Seconds()))))
	}
	return q
}

// logs prints the log of each container. When it follows, that includes those that start later.
func (c *commands) logs(ctx context.Context, k *cluster, services []string, o logOptions) error {
	ctx, cancel := context.WithCancel(ctx)
	var streams errgroup.Group
	streams.SetLimit(logStreamsMax)
	out, seen := &logPrinter{commands: c}, map[string]int32{} // restarts by container
	err := typed.Await(ctx, func() (bool, error) {
		containers, err := k.containers(ctx, services)
		before, prefixes := seen, logPrefixes(containers, o.noPrefix)
		seen = map[string]int32{}
		for i, c := range containers {
			status := convert.ContainerStatus(c.pod, c.service)
			if status.Name == "" || status.State.Waiting != nil && status.LastTerminationState.Terminated == nil {
				continue
			}
			key, query := c.pod.Name+"/"+status.Name, o.query()
			seen[key] = status.RestartCount
			query.Set("container", status.Name)
			stream := func() error { return out.print(ctx, k, c.pod.Name, prefixes[i], query) }
			switch restarts, known := before[key]; {
			case !o.follow:
				err = errors.Join(err, stream())
			case (!known || restarts != seen[key]) && !streams.TryGo(stream):
				return false, fmt.Errorf("at most %d logs can be followed at once; name some services", logStreamsMax)
			}
		}
		return !o.follow, err
	})
	cancel()
	_ = streams.Wait() // each has reported its own failure
	return err
}

// logPrefixes names each container by its service, or by its pod where a service has several.
func logPrefixes(containers []container, none bool) []string {
	prefixes, width := make([]string, len(containers)), 0
	if none {
		return prefixes
	}
	replicas := map[string]int{}
	for _, c := range containers {
		replicas[c.service]++
	}
	for i, c := range containers {
		if prefixes[i] = c.service; replicas[c.service] > 1 {
			prefixes[i] = c.pod.Name
			if c.service != serviceOf(c.pod) {
				prefixes[i] += "/" + c.service
			}
		}
		width = max(width, len(prefixes[i]))
	}
	for i, name := range prefixes {
		prefixes[i] = fmt.Sprintf("%-*s | ", width, name)
	}
	return prefixes
}

// logPrinter keeps the lines of several logs apart.
type logPrinter struct {
	*commands
	mu sync.Mutex
}

// print reports a failure at once, because the other logs go on.
func (p *logPrinter) print(ctx context.Context, k *cluster, pod, prefix string, query url.Values) error {
	body, err := k.Open(ctx, client.Request{Path: client.MustResource("pods").Path(k.Namespace, pod) + "/log", Query: query, Accept: "*/*"})
	if err == nil {
		defer body.Close()
		err = p.copy(prefix, body)
	}
	if errors.Is(err, io.EOF) || ctx.Err() != nil {
		return ctx.Err()
	}
	p.PrintError(pod + ": " + client.ErrorText(err))
	return term.ErrPrinted
}

func (p *logPrinter) copy(prefix string, log io.Reader) error {
	lines := bufio.NewReaderSize(log, lineBytesMax)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return err
		}
		p.mu.Lock()
		term.Fprintf(term.Exact(p.Out), "%s%s\n", prefix, line)
		p.mu.Unlock()
	}
}
