#!/bin/sh
# Runs a compiler command without the incremental cache, which only a second build would use.
# CARGO_INCREMENTAL=0 has the same effect, but then the next Cargo command without it would compile all our crates again.
for argument; do
    shift
    # Cargo passes `-C incremental=FOLDER`. Its replacement is the default for a build that is not incremental.
    case $argument in incremental=*) argument=codegen-units=16 ;; esac
    set -- "$@" "$argument"
done
exec "$@"
