# shellcheck shell=bash
# The compiler flags of make build and of all checks. They are the same, so each package is compiled once.
# No flag changes the code that runs: a plain go build makes an equally fast program, and adds the information for a debugger.

# Stack traces and profiles need no debug information.
export GOFLAGS="${GOFLAGS:-} -gcflags=all=-dwarf=false -trimpath"
# Only the last -ldflags counts, so all flags of the linker stand here. ASSERTIONS is on or off.
GOFLAGS+=" '-ldflags=-w -X=github.com/rondokv/rondo/internal/invariants.mode=$ASSERTIONS'"
# Pebble uses zstd's levels 1 and 3. The compressors of the higher levels take longer to compile than the rest of zstd.
export CGO_CFLAGS=${CGO_CFLAGS:--O2$(printf ' -DZSTD_EXCLUDE_%s_BLOCK_COMPRESSOR' GREEDY LAZY LAZY2 BTLAZY2 BTOPT BTULTRA)}
# A lazier garbage collector saves the compiler and the simulator a third of their time.
export GOGC=${GOGC:-400}
