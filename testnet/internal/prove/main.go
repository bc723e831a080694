// Command prove runs the suites of testnet/internal/suites, and keeps the record of their last results.
// The Makefile calls it at the top of a checkout:
//
//	prove gate                    run the gate, and name what it has not run
//	prove run NAME...             run suites or tiers
//	prove record FILE [NAME...]   run those, or all that is owed, and write the results to FILE
//	prove owed                    say what is due
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"holon/testnet/internal/suites"
)

const (
	gateSeed = "1"
	seedMax  = 1_000_000
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command(ctx, newRunner(suites.All, os.Stdout), os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "prove:", err)
		os.Exit(1)
	}
}

func command(ctx context.Context, r *runner, args []string) error {
	r.seed = strconv.Itoa(1 + rand.N(seedMax))
	switch {
	case len(args) == 1 && args[0] == "gate":
		return gate(ctx, r)
	case len(args) > 1 && args[0] == "run":
		return runNamed(ctx, r, args[1:])
	case len(args) > 1 && args[0] == "record":
		return runOwed(ctx, r, args[1], args[2:])
	case len(args) == 1 && args[0] == "owed":
		all, err := readStandings(r.table, recordFile)
		if err == nil {
			printStandings(r.out, all)
		}
		return err
	}
	return errors.New("use 'make gate', 'make prove', 'make owed' or 'make test-NAME'")
}

func gate(ctx context.Context, r *runner) error {
	all, err := readStandings(r.table, recordFile)
	if err != nil {
		return err
	}
	if err := checkRelease(all); err != nil {
		return err
	}
	r.seed = gateSeed
	err = r.run(ctx, r.table.Named(string(suites.Gate)))
	r.out.Print("\nThe gate has not run these:")
	printStandings(r.out, all)
	return err
}

// runNamed lets the command line of make choose the seed and the sizes, since it records nothing.
func runNamed(ctx context.Context, r *runner, names []string) error {
	chosen, err := choose(r.table, names)
	if err != nil {
		return err
	}
	r.setting = os.Getenv
	if seed := os.Getenv("SEED"); seed != "" {
		r.seed = seed
	} else if chosen[0].Tier == suites.Gate {
		r.seed = gateSeed
	}
	return r.run(ctx, chosen)
}

// runOwed writes each result as soon as it is known, so that the next call goes on where an interrupted one ended.
func runOwed(ctx context.Context, r *runner, file string, names []string) error {
	chosen, err := choose(r.table, names)
	if err != nil {
		return err
	}
	if len(chosen.Named(string(suites.Gate))) > 0 {
		return errors.New("the suites of the gate have no record: run 'make gate'")
	}
	commit, err := git("rev-parse", "--short=8", "HEAD")
	if err != nil {
		return err
	}
	all, err := readStandings(r.table, file)
	if err != nil {
		return err
	}
	due, unmended := dueOf(all, chosen)
	r.ended = func(o outcome) error {
		return writeProof(file, r.table, proof{o.suite, commit, o.result, r.seed, fmt.Sprintf("%.1f", o.wall.Minutes())})
	}
	err = r.run(ctx, due)
	if len(unmended) > 0 {
		err = errors.Join(err, fmt.Errorf("%s failed on this code before: find the cause with 'make test-NAME SEED=N', and commit the fix",
			strings.Join(unmended, ", ")))
	}
	return err
}

// choose finds the named suites, in the order of the table.
func choose(table suites.Table, names []string) (suites.Table, error) {
	var wanted suites.Table
	for _, name := range names {
		found := table.Named(name)
		if len(found) == 0 {
			return nil, fmt.Errorf("there is no suite %q: testnet/internal/suites/table.go lists them", name)
		}
		wanted = append(wanted, found...)
	}
	return slices.DeleteFunc(slices.Clone(table), func(s suites.Suite) bool { return len(wanted.Named(s.Name)) == 0 }), nil
}
