package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"holon/internal/atomicfile"
	"holon/testnet/internal/suites"
)

const (
	recordFile   = "testnet/proofs.tsv"
	recordHeader = "suite\tcommit\tresult\tseed\tminutes\n"
)

type result string

const (
	passed result = "passed"
	failed result = "failed"
	// unbuilt: something that the suite needs could not be made, so none of its tests ran.
	unbuilt result = "unbuilt"
)

// proof is a row of the record: the last run of one suite.
type proof struct {
	suite, commit string
	result        result
	seed, minutes string
}

func readProofs(file string) (map[string]proof, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	proofs := map[string]proof{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), recordHeader)) {
		f := strings.Fields(line)
		if len(f) != 5 || !slices.Contains([]result{passed, failed, unbuilt}, result(f[2])) {
			return nil, fmt.Errorf("%s has a line that 'make prove' did not write: %q; restore the file with git", file, line)
		}
		proofs[f[0]] = proof{f[0], f[1], result(f[2]), f[3], f[4]}
	}
	return proofs, nil
}

// writeProof replaces one row, and drops the rows of suites that have left the table.
func writeProof(file string, table suites.Table, latest proof) error {
	proofs, err := readProofs(file)
	if err != nil {
		return err
	}
	proofs[latest.suite] = latest
	text := []byte(recordHeader)
	for _, s := range table {
		if p, ok := proofs[s.Name]; ok {
			text = fmt.Appendf(text, "%s\t%s\t%s\t%s\t%s\n", p.suite, p.commit, p.result, p.seed, p.minutes)
		}
	}
	return atomicfile.Write(file, text, atomicfile.Options{Mode: 0o644})
}
