# Every task of this project. `make help` lists them from the comments after the target names.

TARGET := $(or $(CARGO_TARGET_DIR),target)
PYTHON := $(TARGET)/venv/bin/python
TAURI := ui/node_modules/.bin/tauri
UI_SOURCES := $(shell find ui/src ui/public ui/index.html ui/package.json ui/package-lock.json ui/vite.config.ts -type f 2>/dev/null)

.DEFAULT_GOAL := help
.PHONY: help setup setup-headless setup-test run dev headless test simulate bench bench-bunqueue bench-rivals bench-history bench-instructions bench-lists bench-hostile bench-window screenshots build package check-elsewhere

help: ## lists the tasks
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## installs what is missing to build and run (system packages by name, packages of the front end)
	@scripts/setup

setup-test: ## the same, and what the tests need: a browser, a virtual display, the official clients
	@scripts/setup test

# Unoptimised on purpose: the first build takes less than half as long, and the window is as quick. The broker then does some
# 20,000 adds a second; `make build` gives the one for measuring. Debug information, debug assertions and incremental builds in many
# units take time to compile; `make dev` has them.
run headless: export CARGO_INCREMENTAL ?= 0
run headless: export CARGO_PROFILE_DEV_DEBUG ?= false
run headless: export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS ?= false
run headless: export CARGO_PROFILE_DEV_CODEGEN_UNITS ?= 2

# The compiler is faster when its allocator, jemalloc, asks for huge pages.
ifneq ($(wildcard /sys/kernel/mm/transparent_hugepage),)
run headless dev test: export MALLOC_CONF ?= thp:always,metadata_thp:always
endif

run: setup ui/dist/index.html ## builds and opens the window, on a broker at 127.0.0.1:6789
	@[ -e $(TARGET)/debug/onceover ] || echo "Compiling the programs. This first time takes some minutes; the line below counts the parts."
	cargo run --bin onceover $(if $(ARGS),-- $(ARGS))

setup-headless:
	@scripts/setup headless

headless: setup-headless ui/dist/index.html ## builds and runs the broker without a window; its page is at the printed address
	cargo run --package onceover-headless --bin onceoverd $(if $(ARGS),-- $(ARGS))

dev: setup ## opens the window with a front end that reloads while you edit
	$(TAURI) dev --features tauri/devtools

test: setup-test ## everything that has to be green; STAGES=list tells the stages, STAGES=quick runs those for after a change
	@$(PYTHON) tests/run.py $(STAGES)

simulate: ## random commands against a model of the rules, then worlds with crashes and power cuts; MINUTES=10, SEED=1
	ONCEOVER_MODEL_SEQUENCES=100000 cargo test --quiet --package onceover-engine --test model
	cargo run --quiet --release --package onceover-sim -- --minutes $(or $(MINUTES),10) --seed $(or $(SEED),1)

BENCH := cargo run --quiet --release --package onceover-bench --
SDKS := tests/sdk/npm/node_modules
BUNQUEUE := TCP_PORT={port} HTTP_PORT={http} BUNQUEUE_DATA_PATH={data}/bunqueue.db RATE_LIMIT_MAX_REQUESTS=1000000000 \
	$(SDKS)/.bin/bun $(SDKS)/bunqueue/dist/cli/index.js start

bench: setup-headless ui/dist/index.html ## jobs per second and how long answers take; ARGS="push_pipe --seconds 5", ARGS=attach, ARGS=--help
	cargo build --quiet --release --package onceover-headless --bin onceoverd
ifeq ($(ARGS),attach)
	@scripts/setup test
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/attach/measure.py
else
	@$(BENCH) $(ARGS)
endif

bench-bunqueue: setup-test ui/dist/index.html ## the same beside bunqueue from npm, in turns, with the ratios and their goals
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@$(BENCH) $(ARGS) --names onceover,bunqueue --against "$(BUNQUEUE)" --markdown $(TARGET)/speed.md

bench-rivals: setup-test ui/dist/index.html ## beside BullMQ, NATS JetStream and bunqueue, each with its official client; ARGS="--rounds 5"
	@scripts/setup rivals
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/rivals/measure.py $(ARGS)

bench-history: setup-test ui/dist/index.html ## how large the history of 50 busy queues gets, and how soon it opens
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/history.py

bench-instructions: setup-test ## what an operation of the optimised program costs in instructions; ARGS=--renew
	cargo build --quiet --profile profiling --package onceover-bench --bin onceover-turns
	@$(PYTHON) tests/budget/instructions.py --optimised $(ARGS)

bench-lists: setup-test ui/dist/index.html ## how long answers about lists take as they grow, and the ratio; ARGS=--full
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@$(PYTHON) tests/budget/lists.py $(ARGS)

bench-hostile: setup-test ui/dist/index.html ## how long others wait while somebody attacks, and the ratio; ARGS="large_acks silent"
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/hostile/latency.py $(ARGS)

bench-window: setup-test ui/dist/index.html ## what the window costs, and how it feels under load; ARGS="--full chromium"
	cargo build --quiet --release --package onceover --package onceover-headless --bins
	@$(PYTHON) tests/budget/run.py --release $(ARGS)

soak: setup-test ## hours of mixed traffic: flat memory, bounded files, no leaked handle; MINUTES=60
	cargo build --quiet --profile test --package onceover-headless --bin onceoverd
	@$(PYTHON) tests/soak/soak.py --minutes $(or $(MINUTES),60) --kept 100000 --every 5

audit: setup-test ## asks the network for new holes in what others wrote: RustSec, then the npm registry
	rm -rf $(TARGET)/advisory-db && git clone --quiet --depth 1 https://github.com/rustsec/advisory-db $(TARGET)/advisory-db
	@$(PYTHON) tests/audit/renew.py $(TARGET)/advisory-db
	@$(PYTHON) tests/audit/test_audit.py
	npm --prefix ui audit --omit=dev

screenshots: setup-test ui/dist/index.html ## pictures of every screen, in target/screenshots and docs
	cargo build --quiet --package onceover-headless --bin onceoverd
	@$(PYTHON) tests/screenshots.py

build: setup ui/dist/index.html ## optimised programs in target/release: onceover and onceoverd
	cargo build --release --workspace --bin onceover --bin onceoverd

package: build ## packages to install, in target/release/bundle: .deb and .tar.gz here, .dmg on macOS, .msi on Windows
	@scripts/package

check-elsewhere: setup-test ## runs the broker of Windows under wine, and compiles for macOS
	@tests/elsewhere/check

# The window program carries the built front end inside, so this comes before cargo.
ui/dist/index.html: $(UI_SOURCES)
	@echo "Building the page"
	@npm --prefix ui run --silent build
	@touch $@
