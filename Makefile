# Every task of this project. `make help` lists them from the comments after the target names.

TARGET := $(or $(CARGO_TARGET_DIR),target)
PYTHON := $(TARGET)/venv/bin/python
TAURI := ui/node_modules/.bin/tauri
# The same files as in crates/ui-files/build.rs. The folders are included so that deleting a file rebuilds the UI.
UI_SOURCES := $(shell find $(addprefix ui/,src public index.html package.json package-lock.json svelte.config.js tsconfig.json vite.config.ts))

.DEFAULT_GOAL := help
.PHONY: help setup setup-headless setup-package setup-test setup-lint setup-test-all run dev headless test lint test-all test-changed test-programs simulate soak audit bench bench-bunqueue bench-everyday bench-rivals bench-history bench-instructions bench-lists bench-keys bench-drag bench-drain bench-remove bench-hangs bench-hook bench-hostile bench-window screenshots build package package-npm package-python check-install check-elsewhere

help: ## List the available targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Install missing build dependencies (system and npm packages)
	@scripts/setup

setup-test: ## Install what `make test` needs (browser, Redis, pytest, official clients)
	@scripts/setup test

setup-lint: ## Install what `make lint` needs (ruff, ty, ESLint)
	@scripts/setup lint

setup-test-all: ## Install what `make test-all` needs (also a virtual display, PostgreSQL, nginx, Valgrind)
	@scripts/setup test-all

# The compiler is faster when its allocator, jemalloc, asks for huge pages.
ifneq ($(wildcard /sys/kernel/mm/transparent_hugepage),)
run headless dev test lint test-all test-changed test-programs: export MALLOC_CONF ?= thp:always,metadata_thp:always
endif

# The build is unoptimized, which takes less than half as long. Use `make build` for production and benchmarks.
run: setup ui/dist/index.html ## Build both programs and start the desktop app, with a broker on 127.0.0.1:6789
	@[ -e $(TARGET)/debug/onceover ] || echo "Compiling Onceover. The first build takes about ten minutes on two cores."
	cargo build --bin onceover --bin onceoverd
	cargo run --bin onceover $(if $(ARGS),-- $(ARGS))

setup-headless:
	@scripts/setup headless

headless: setup-headless ui/dist/index.html ## Build and start the broker without the desktop app, and print the address of the web UI
	cargo run --package onceover-headless --bin onceoverd $(if $(ARGS),-- $(ARGS))

dev: setup ## Start the desktop app with hot reload for the front end
	$(TAURI) dev --features tauri/devtools

# Listing the stages needs no setup.
test: $(if $(filter list,$(STAGES)),,setup-test) ## Run the main tests; STAGES="unit kill" selects stages, STAGES=list describes them
	@$(if $(filter list,$(STAGES)),python3,$(PYTHON)) tests/run.py $(or $(STAGES),main)

lint: setup-lint ## Check formatting, lints and types
	@$(PYTHON) tests/run.py $(or $(STAGES),lint)

test-all: setup-test ## Run the lints and every test, including soak, packaging and the desktop app
	@$(PYTHON) tests/run.py $(or $(STAGES),main lint extended)

test-changed: $(if $(filter list,$(STAGES)),,setup-test) ## Run the stages that your uncommitted changes can affect; SINCE=COMMIT adds the commits after COMMIT
	@$(if $(filter list,$(STAGES)),python3,$(PYTHON)) tests/run.py --since='$(or $(SINCE),HEAD)' $(STAGES)

test-programs: ui/dist/index.html
	@cargo build --quiet --bins --examples

simulate: ## Run randomized model, preview and verdict tests, then simulate crashes and power failures; MINUTES=10, SEED=1, PREVIEW_SEEDS=1-2000, VERDICT_SEEDS=1-3000
	ONCEOVER_MODEL_SEQUENCES=100000 cargo test --quiet --test model
	PREVIEW_SEEDS=$(or $(PREVIEW_SEEDS),1-1000) VERDICT_SEEDS=$(or $(VERDICT_SEEDS),1-3000) STATUS_SEEDS=$(or $(STATUS_SEEDS),1-1000) $(MAKE) test STAGES="previews verdicts status"
	AGREEMENT_SEEDS=$(or $(AGREEMENT_SEEDS),1-500) $(MAKE) test STAGES=agreement
	cargo run --quiet --release --config profile.release.package.onceover-sim.opt-level=3 --package onceover-sim -- --minutes $(or $(MINUTES),10) --seed $(or $(SEED),1)

# The load generator must not limit a benchmark. In Cargo.toml, this setting would make `cargo install` print a warning.
FAST_BENCH := --config profile.release.package.onceover-bench.opt-level=3
BENCH := cargo run --quiet --release $(FAST_BENCH) --package onceover-bench --bin onceover-bench --
BENCH_EPHEMERAL := scripts/setup test && ONCEOVERD=$(TARGET)/release/onceoverd python3 tests/budget/ephemeral.py
SDKS := tests/sdk/npm/node_modules
BUNQUEUE := TCP_PORT={port} HTTP_PORT={http} BUNQUEUE_DATA_PATH={data}/bunqueue.db RATE_LIMIT_MAX_REQUESTS=1000000000 \
	$(SDKS)/.bin/bun $(SDKS)/bunqueue/dist/cli/index.js start

bench: setup-headless ui/dist/index.html ## Measure throughput and latency; ARGS="push_pipe --seconds 5", ARGS=attach, ARGS=ephemeral, ARGS=--help
	cargo build --quiet --release --package onceover-headless --bin onceoverd
ifeq ($(ARGS),attach)
	@scripts/setup test
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/attach/measure.py
else ifeq ($(ARGS),ephemeral)
	@$(BENCH_EPHEMERAL)
else ifeq ($(ARGS),)
	@$(BENCH)
	@echo
	@$(BENCH_EPHEMERAL)
else
	@$(BENCH) $(ARGS)
endif

bench-bunqueue: setup-test ui/dist/index.html ## Compare throughput and latency with bunqueue, and check the target ratios
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@$(BENCH) $(ARGS) --names onceover,bunqueue --against "$(BUNQUEUE)" --markdown $(TARGET)/speed.md

bench-everyday: setup-test ui/dist/index.html ## Compare with Redis on the traffic of a typical application; ARGS=--bunqueue, ARGS=--ui
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/rivals/everyday.py $(ARGS)

bench-rivals: setup-test ui/dist/index.html ## Compare with BullMQ, NATS JetStream and bunqueue using their official clients; ARGS="--rounds 5"
	@scripts/setup rivals
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/rivals/measure.py $(ARGS)

bench-history: setup-test ui/dist/index.html ## Measure the size and load time of the history for 50 busy queues
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/history.py

bench-instructions: setup-test-all ## Count instructions per operation in an optimized build; ARGS=--renew updates the budget
	cargo build --quiet --profile profiling $(FAST_BENCH) --package onceover-bench --bin onceover-turns
	@$(PYTHON) tests/budget/instructions.py --optimised $(ARGS)

bench-lists: setup-test ui/dist/index.html ## Measure how list queries scale with the number of jobs; ARGS=--full
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@$(PYTHON) tests/budget/lists.py $(ARGS)
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/bullmq_lists.py

bench-keys: setup-test ui/dist/index.html ## Measure the CPU time and memory of the view of 200,000 BullMQ keys
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/key_view.py

bench-hook: setup-test ui/dist/index.html ## Measure how much the hook of `onceoverd run` slows awaited adds
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/hook.py $(ARGS)

bench-drag: setup-test ui/dist/index.html ## Measure how quickly the playground's lanes follow a dragged add
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/drag.py

bench-drain: setup-test ui/dist/index.html ## Measure how much saved copies slow the drain of 100,000 jobs; ARGS=OLDER_ONCEOVERD
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/drain.py $(ARGS)

bench-remove: setup-test ui/dist/index.html ## Measure how much saved copies slow the removal of 100,000 jobs on a connection; ARGS=--help
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/budget/remove.py $(ARGS)

bench-hangs: setup-test ui/dist/index.html ## Repeat the BullMQ benchmark, and save the logs and stacks of any round that hangs; ARGS="--rounds 300"
	cargo build --quiet --profile profiling --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/profiling/onceoverd $(PYTHON) tests/rivals/hang.py $(ARGS)

bench-hostile: setup-test ui/dist/index.html ## Measure latency for normal clients while another client is abusive; ARGS="large_acks silent"
	cargo build --quiet --release --package onceover-headless --bin onceoverd
	@ONCEOVERD=$(TARGET)/release/onceoverd $(PYTHON) tests/hostile/latency.py $(ARGS)

bench-window: setup-test-all ui/dist/index.html ## Measure the resource use and responsiveness of the UI; ARGS="--full chromium"
	cargo build --quiet --release --package onceover --package onceover-headless --bins
	@$(PYTHON) tests/budget/run.py --release $(ARGS)

soak: setup-test test-programs ## Run mixed traffic and check for memory, disk and file handle leaks; MINUTES=60
	@$(PYTHON) tests/soak/soak.py --minutes $(or $(MINUTES),60) --kept 100000 --every 5

audit: setup-lint ## Check dependencies for new RustSec and npm advisories (requires network access)
	rm -rf $(TARGET)/advisory-db && git clone --quiet --depth 1 https://github.com/rustsec/advisory-db $(TARGET)/advisory-db
	@$(PYTHON) tests/audit/renew.py $(TARGET)/advisory-db
	@$(PYTHON) -m pytest --quiet tests/audit
	npm --prefix ui audit --omit=dev

screenshots: setup-test test-programs ## Save screenshots of every screen to target/screenshots and docs
	@$(PYTHON) -m pip install --quiet --disable-pip-version-check -r tests/requirements-screenshots.txt
	@$(PYTHON) tests/screenshots.py $(ARGS)

build: setup ui/dist/index.html ## Build optimized onceover and onceoverd executables in target/release
	cargo build --release --package onceover --package onceover-headless --bins

setup-package:
	@scripts/setup package

package: setup-package build ## Build packages in target/release/bundle: .deb and .tar.gz on Linux, .dmg on macOS, .msi on Windows, the npm tarball and the wheel
	@scripts/package
	@scripts/setup npm
	@scripts/package-npm
	@python3 packaging/python/build_wheel.py

package-npm: setup-headless ui/dist/index.html ## Build only the npm tarball, in target/release/bundle/npm
	cargo build --release --package onceover-headless --bin onceoverd
	@scripts/setup npm
	@scripts/package-npm

package-python: setup-headless ui/dist/index.html ## Build only the Python wheel, in target/release/bundle/python
	cargo build --release --package onceover-headless --bin onceoverd
	@python3 packaging/python/build_wheel.py

check-install: setup-test-all ## Install the last commit with `cargo install --git`, and run it
	@$(PYTHON) -m pytest --quiet --timeout 0 tests/install/from_repository.py

check-elsewhere: setup-test ## Compile for Windows and macOS, and test the Windows broker under Wine
	@tests/elsewhere/check

# The window program carries the built front end inside, so this comes before cargo.
ui/dist/index.html: $(UI_SOURCES)
	@echo "Building the UI"
	@npm --prefix ui run --silent build
	@touch $@
