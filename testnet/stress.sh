#!/usr/bin/env bash
# Runs a command beside two busy loops for each core. `make stress` starts test programs through it.
set -euo pipefail
loops=()
trap 'kill "${loops[@]}"' EXIT
for _ in $(seq $((2 * $(nproc)))); do
  # A loop also ends if this script is killed before it can clean up.
  while kill -0 $$ 2>/dev/null; do :; done &
  loops+=($!)
done
"$@"
