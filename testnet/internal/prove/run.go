package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"holon/testnet/internal/suites"
)

const (
	gateLanes    = 2 // clusters at once
	secondLanes  = 4 // unless JOBS says otherwise
	slowestShown = 20
	// exitPatience is how long a command may take to end after an interrupt, and to close its output after its end.
	exitPatience = time.Minute
)

// runner runs suites in the current directory.
type runner struct {
	table   suites.Table
	out     *log.Logger // keeps the lines of several suites whole
	seed    string
	setting func(name string) string // from the command line of make
	ended   func(outcome) error      // is told of each suite that has run to its end
	tree    []*suites.Package
	made    map[string]error // by target of make
}

func newRunner(table suites.Table, out io.Writer) *runner {
	return &runner{
		table: table, out: log.New(out, "", 0), made: map[string]error{},
		setting: func(string) string { return "" }, ended: func(outcome) error { return nil },
	}
}

// outcome has the result and the cost of one suite.
type outcome struct {
	suite  string
	result result
	// processor leaves out daemons, for which no test waits as their parent.
	wall, processor time.Duration
	tests           []timedTest
}

// run goes on after a failure, and ends with a summary.
func (r *runner) run(ctx context.Context, chosen suites.Table) (err error) {
	if len(chosen) == 0 {
		r.out.Print("There is nothing to run.")
		return nil
	}
	if r.tree, err = suites.Read(os.DirFS(".")); err != nil {
		return err
	}
	began, building := time.Now(), outcome{suite: "(building)"}
	var outcomes []outcome
	finish := func(o outcome) {
		if ctx.Err() != nil {
			return // an interrupted suite has no result
		}
		r.out.Printf("== %s: %s", o.suite, o.result)
		outcomes, err = append(outcomes, o), errors.Join(err, r.ended(o))
		if o.result != passed {
			err = errors.Join(err, fmt.Errorf("%s: %s; to see it again: make test-%[1]s SEED=%[3]s", o.suite, o.result, r.seed))
		}
	}
	for _, batch := range batches(chosen) {
		// All is built first, so that no cluster shares the cores with the compiler.
		ready := slices.DeleteFunc(batch, func(s suites.Suite) bool {
			built := r.build(ctx, s, &building) == nil
			if !built {
				finish(outcome{suite: s.Name, result: unbuilt})
			}
			return !built
		})
		r.sideBySide(ctx, ready, finish)
	}
	r.summarize(append(outcomes, building), time.Since(began))
	return errors.Join(err, context.Cause(ctx))
}

// batches groups the neighbours that may share the machine.
func batches(chosen suites.Table) (all []suites.Table) {
	for i, s := range chosen {
		if i == 0 || !s.Shares || !chosen[i-1].Shares || chosen[i-1].Tier != s.Tier {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], s)
	}
	return all
}

func (r *runner) build(ctx context.Context, s suites.Suite, cost *outcome) error {
	for target := range strings.FieldsSeq(s.Needs) {
		if _, tried := r.made[target]; !tried {
			r.made[target] = r.execute(ctx, makeStep(target), cost)
		}
		if r.made[target] != nil {
			return r.made[target]
		}
	}
	for _, call := range s.Tests {
		if err := r.execute(ctx, r.compileStep(call), cost); err != nil {
			return err
		}
	}
	return nil
}

// sideBySide starts the suites in order, as many at once as their tier allows.
func (r *runner) sideBySide(ctx context.Context, waiting suites.Table, finish func(outcome)) {
	ended := make(chan outcome)
	for running := 0; running > 0 || len(waiting) > 0 && ctx.Err() == nil; {
		if len(waiting) == 0 || running == lanes(waiting[0].Tier) || running > 0 && ctx.Err() != nil {
			finish(<-ended)
			running--
			continue
		}
		next := waiting[0]
		waiting = waiting[1:]
		running++
		go func() { ended <- r.runSuite(ctx, next) }()
	}
}

func lanes(tier suites.Tier) int {
	if tier == suites.Gate {
		return gateLanes
	}
	if jobs, err := strconv.Atoi(os.Getenv("JOBS")); err == nil && jobs > 0 {
		return jobs
	}
	return secondLanes
}

func (r *runner) runSuite(ctx context.Context, s suites.Suite) outcome {
	r.out.Printf("== %s, with the seed %s", s.Name, r.seed)
	o := outcome{suite: s.Name, result: passed}
	for _, step := range r.steps(s) {
		if r.execute(ctx, step, &o) != nil {
			o.result = failed
		}
	}
	return o
}

// execute runs a command, prints what matters of its output and why it failed, and adds what it cost to an outcome.
func (r *runner) execute(ctx context.Context, s step, cost *outcome) error {
	output := newReport(r.out, slices.Contains(s.args, "-v"))
	cmd := exec.CommandContext(ctx, s.args[0], s.args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, output, output
	cmd.Env = slices.Concat(cmd.Environ(), []string{"RAPID_SEED=" + r.seed}, s.env)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = exitPatience
	began := time.Now()
	err := cmd.Run()
	output.flush()
	cost.wall += time.Since(began)
	cost.tests = append(cost.tests, output.times...)
	if cmd.ProcessState != nil {
		cost.processor += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	for _, name := range s.mustPass {
		if err == nil && !slices.ContainsFunc(output.passed, suites.Matching(name)) {
			err = fmt.Errorf("no test called %s has run: correct the table of suites, or the test's needs", name)
		}
	}
	if err != nil && ctx.Err() == nil {
		r.out.Printf("%s: %v", cost.suite, err)
	}
	return err
}

func (r *runner) summarize(outcomes []outcome, wall time.Duration) {
	var tests []timedTest
	for _, o := range outcomes {
		tests = append(tests, o.tests...)
	}
	slices.SortStableFunc(tests, func(a, b timedTest) int { return cmp.Compare(b.seconds, a.seconds) })
	if len(tests) > 0 {
		r.out.Printf("\n%7s  %s", "SECONDS", "SLOWEST TESTS")
	}
	for _, t := range tests[:min(len(tests), slowestShown)] {
		r.out.Printf("%7.0f  %s %s", t.seconds, t.pkg, t.test)
	}
	r.out.Printf("\n%-18s %-8s %7s %9s", "SUITE", "RESULT", "MINUTES", "PROCESSOR")
	for _, o := range outcomes {
		r.out.Printf("%-18s %-8s %7.1f %9.1f", o.suite, o.result, o.wall.Minutes(), o.processor.Minutes())
	}
	r.out.Printf("%.1f minutes in all, with the seed %s.", wall.Minutes(), r.seed)
}
