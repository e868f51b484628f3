# klamm's build. `make help` lists the targets; tests/suites.mk defines the test suites.
#
# Modes live side by side: `make MODE=debug|asan|tsan|rel`. Every area becomes one
# static library, every main.c one program, every x_test.c one test program.

# Trying the built-in rules on thousands of files would take seconds in every run.
MAKEFLAGS += --no-builtin-rules

MODE ?= debug
V    ?= 0
SAY   = $(if $(filter 0,$(V)),true,echo)
B    ?= build/$(MODE)
CC   ?= gcc

# Warnings are errors in the gate, and with the gate's compiler, for which the code is known to have none.
ifndef WERROR
WERROR := $(if $(shell $(CC) --version 2>/dev/null | grep '(Debian 12[.].*)'),1,0)
endif
WARN := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith \
        -Wundef -Wvla -Wformat=2 -Wmissing-format-attribute -Wcast-qual -Wwrite-strings \
        $(if $(filter 0,$(WERROR)),,-Werror)
COMPAT := $(shell pkg-config --exists 'jansson < 2.14' 2>/dev/null && echo -include common/json_compat.h)
CFLAGS.debug := -O1 -DKLAMM_EAGER_CHECKS
CFLAGS.rel   := -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fno-plt
# These warnings have false positives below -O1.
WITHOUT_FLOW_WARNINGS := -Wno-maybe-uninitialized -Wno-format-truncation
# -Og and -g1 compile faster, and the sanitizers need only line numbers.
CFLAGS.asan  := -Og -g1 -DKLAMM_EAGER_CHECKS -fsanitize=address,undefined -fno-sanitize-recover=all \
                -fno-omit-frame-pointer $(WITHOUT_FLOW_WARNINGS)
CFLAGS.tsan  := -O1 -fsanitize=thread
KLAMM_CFLAGS  = -std=gnu17 -g -D_GNU_SOURCE -I. -pthread -fno-strict-aliasing -fstack-protector-strong \
                $(WARN) $(COMPAT) $(CFLAGS.$(MODE)) $(CFLAGS)
KLAMM_LDLIBS  = -levent -levent_openssl -levent_pthreads -lcurl -ljansson -lyaml -lsqlite3 -lssl -lcrypto \
                -llz4 -lzstd -lz -lsnappy -lxxhash -lcbor -lexpat -lm -pthread $(LDLIBS.$(MODE)) $(LDLIBS)
LDLIBS.rel   := -Wl,-z,relro,-z,now
# gold links the hundreds of test programs three times as fast as the default linker.
LDLIBS.debug := $(if $(shell command -v ld.gold),-fuse-ld=gold)
LDLIBS.asan  := $(LDLIBS.debug)

AREAS    := $(wildcard common api broker controlplane agent replicator)
SRC      := $(shell find $(AREAS) tests/lib -name '*.c')
TEST_SRC := $(filter %_test.c,$(SRC))
MAIN_SRC := $(filter %/main.c,$(SRC))
LIB_SRC  := $(filter-out $(TEST_SRC) $(MAIN_SRC),$(SRC))
OBJ      := $(SRC:%.c=$B/%.o)
lib_obj   = $(patsubst %.c,$B/%.o,$(filter $(1)/%,$(LIB_SRC)))

PROGRAMS := $(foreach p,broker:klamm-broker controlplane:klammd agent:klamm-agent api/cli:klamm \
              replicator:klamm-replicator,\
              $(if $(wildcard $(firstword $(subst :, ,$p))/main.c),$B/$(lastword $(subst :, ,$p))))
DIST_PROGRAMS := $(PROGRAMS:$B/%=$B/dist/%)
# The longest start first: the others fill the time beside them.
LONGEST  := $(addprefix $B/,controlplane/fleet/sim_test controlplane/rest/dry_test broker/log/dir/log_dir_future_test controlplane/store/store_fault_test)
TESTS    := $(LONGEST) $(filter-out $(LONGEST),$(TEST_SRC:%.c=$B/%))

.PHONY: FORCE all docs help run programs terraform install package dist dist-programs images test check slow soak list-suites suites sanitized sanitized-programs optimized thread-sanitized released unit lint clean deps fuzz fuzz-targets sim sims sim-mutant unit-mutant
# Objects stay: make would count those of tests and tools as intermediate.
.PRECIOUS: $B/%.o
all: $(PROGRAMS) $(TESTS)

help:
	@sed -n 's/^\([a-z-]*\):.*## /\1: /p' $(MAKEFILE_LIST)

$B/%.o: %.c
	@mkdir -p $(@D)
	@$(SAY) CC $<
	@$(CC) $(KLAMM_CFLAGS) -MMD -MP -c -o $@ $<

# Optimizing a unit test takes longer than it saves, unless the test runs a model.
is_model_test = $(filter %_random_test.o %_model_test.o %/sim_test.o,$@)
$B/%_test.o: KLAMM_CFLAGS += $(if $(filter debug asan,$(MODE)),$(if $(is_model_test),-Og,-O0) $(WITHOUT_FLOW_WARNINGS))

# The web console's files, in klammd.
CONSOLE := $(filter-out %.json,$(sort $(wildcard console/*.* console/*/*.*)))
$B/console/assets.c: scripts/console.sh scripts/console_join.awk $(CONSOLE)
	@$(SAY) GEN $@
	@scripts/console.sh $@ $(CONSOLE)
$B/console/assets.o: $B/console/assets.c
	@$(CC) $(KLAMM_CFLAGS) -c -o $@ $<

# Rewritten only when the version changes.
$B/version_note.c: FORCE
	@mkdir -p $(@D)
	@printf '#include "common/version_note.h"\nVERSION_NOTE_DEFINE("%s");\n' "$$(scripts/version.sh)" >$@.$$$$; \
	    cmp -s $@.$$$$ $@ && rm $@.$$$$ || mv $@.$$$$ $@
$B/version_note.o: $B/version_note.c common/version_note.h common/version.h
	@$(CC) $(KLAMM_CFLAGS) -fno-sanitize=all -c -o $@ $<
$(PROGRAMS) $(DIST_PROGRAMS): $B/version_note.o
FORCE:

# One library per area; an area links what it may include, and no more.
$B/libcommon.a: $(call lib_obj,common)
$B/libapi.a: $(call lib_obj,api)
$B/libbroker.a: $(call lib_obj,broker)
$B/libcontrolplane.a: $(call lib_obj,controlplane) $B/console/assets.o $B/point_bundle.o
$B/libagent.a: $(call lib_obj,agent)
$B/libreplicator.a: $(call lib_obj,replicator)
$B/libtest.a: $(call lib_obj,tests/lib)
$B/%.a:
	@mkdir -p $(@D)
	@rm -f $@
	@ar rcs $@ $^

# klammd reads restore points with the broker's code. Both libraries define names such as config_load, so that code is
# linked on its own first, and then hides all but a few names. One of those in both libraries fails the final link.
$B/point_bundle.o: $(call lib_obj,broker/point) $B/libbroker.a
	@$(CC) -r -nostdlib -o $@.all $^
	@$$($(CC) -print-prog-name=objcopy) -w -G 'point_*' -G 'image_topic' -G 'image_config_next' $@.all $@
	@rm $@.all

BASE := $B/libapi.a $B/libcommon.a
link  = @$(CC) $(KLAMM_CFLAGS) -o $@ $(filter %.o,$^) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(KLAMM_LDLIBS)

$B/klamm-broker $B/dist/klamm-broker: $B/broker/main.o $B/libbroker.a $(BASE)
	$(link)
$B/klammd $B/dist/klammd: $B/controlplane/main.o $B/libcontrolplane.a $(BASE)
	$(link)
$B/klamm-agent $B/dist/klamm-agent: $B/agent/main.o $B/libagent.a $(BASE)
	$(link)
$B/klamm-replicator $B/dist/klamm-replicator: $B/replicator/main.o $B/libreplicator.a $(BASE)
	$(link)
$B/klamm $B/dist/klamm: $B/api/cli/main.o $(BASE)
	$(link)

# The same objects, linked for other distributions; deploy/dist/build.sh explains the choice of libraries.
# Unlike RUNPATH, an RPATH also applies to the dependencies of the bundled libraries.
DIST_STATIC := event_openssl event jansson yaml sqlite3 lz4 zstd snappy xxhash expat
$(DIST_PROGRAMS): KLAMM_LDLIBS = -Wl,--as-needed,--exclude-libs,ALL,-z,relro,-z,now $(DIST_STATIC:%=-l:lib%.a) \
    -lcurl -lcbor -lssl -lcrypto -lz -l:libstdc++.so.6 -lm -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/../lib/klamm'
$(DIST_PROGRAMS): $B/deploy/dist/arc4random.o FORCE | $B/dist
$B/dist:
	@mkdir -p $@
dist-programs: $(DIST_PROGRAMS)

$B/common/%_test: $B/common/%_test.o $B/libtest.a $B/libcommon.a
	$(link) -lcmocka
$B/api/%_test: $B/api/%_test.o $B/libtest.a $(BASE)
	$(link) -lcmocka
$B/broker/%_test: $B/broker/%_test.o $B/libtest.a $B/libbroker.a $(BASE)
	$(link) -lcmocka
$B/controlplane/%_test: $B/controlplane/%_test.o $B/libtest.a $B/libcontrolplane.a $(BASE)
	$(link) -lcmocka
$B/agent/%_test: $B/agent/%_test.o $B/libtest.a $B/libagent.a $(BASE)
	$(link) -lcmocka
$B/replicator/%_test: $B/replicator/%_test.o $B/libtest.a $B/libreplicator.a $(BASE)
	$(link) -lcmocka

# These assert that a timer has not fired yet (tests/lib/stall_free_clock.c).
STALL_FREE_TESTS := broker/net/conn_limits_test broker/handlers/produce_fetch_test controlplane/http/guard_test
$(addprefix $B/,$(STALL_FREE_TESTS)): LDLIBS += -Wl,--wrap=clock_mono_ms -Wl,--wrap=clock_mono_ns
$B/broker/net/request_memory_test: LDLIBS += -Wl,--wrap=clock_mono_ns

# Tools of the interop suites: one C file each.
$B/tests/interop/%: $B/tests/interop/%.o $B/libtest.a $B/libbroker.a $(BASE)
	$(link)

$B/tests/objects/contract: $B/tests/objects/contract.o $B/libtest.a $(BASE)
	$(link) -lcmocka

$B/tests/etcd/journal_contract: $B/tests/etcd/journal_contract.o $B/libtest.a $B/libcontrolplane.a $(BASE)
	$(link) -lcmocka

$B/tests/asan/probe: $B/tests/asan/probe.o $B/libcommon.a
	$(link)

$B/tests/threads/race_probe: $B/tests/threads/race_probe.o
	$(link)

# The wires of tests/hosts.
$B/tests/hosts/switch: $(patsubst %.c,$B/%.o,$(wildcard tests/hosts/*.c)) $B/libcommon.a
	$(link)

$B/tests/bench/load: $(patsubst %.c,$B/%.o,$(wildcard tests/bench/load*.c))
	$(link) -lrdkafka

$(addprefix $B/tests/replicator/tools/,compare traffic): %: %.o $B/tests/replicator/tools/clients.o
	$(link) -lrdkafka

# The load of tests/etcd/fleet_bench.py: klammd's store and CA, and thousands of agents.
$B/tests/bench/fleet_load: $(patsubst %.c,$B/%.o,$(wildcard tests/bench/fleet_load*.c)) $B/libcontrolplane.a $(BASE)
	$(link)

$B/tests/bench/rebalance_bench: $B/tests/bench/rebalance_bench.o $B/libagent.a $(BASE)
	$(link)

# These print tables of the code for the reference pages. scripts/reference/AREA_NAME.c links the library of AREA.
REFERENCE_TOOLS := $(patsubst %.c,$B/%,$(wildcard scripts/reference/*.c))
$(foreach a,$(AREAS),$(eval $(filter $B/scripts/reference/$a_%,$(REFERENCE_TOOLS)): $B/lib$a.a))
$(REFERENCE_TOOLS): %: %.o $(BASE)
	$(link)

docs: programs $(REFERENCE_TOOLS) ## regenerate the reference pages from the tables in the code
	@KLAMM_BUILD=$(abspath $B) python3 -B scripts/reference/generate.py

# Fuzz targets with a main that replays the corpus; `make fuzz` looks for more with libFuzzer.
FUZZ := $(patsubst %.c,$B/%,$(wildcard tests/fuzz/*_fuzz.c))
$B/tests/fuzz/firewall_fuzz $B/tests/fuzz/metrics_page_fuzz $B/tests/fuzz/log_filter_fuzz: $B/libagent.a
$B/tests/fuzz/replicator_state_fuzz: $B/libreplicator.a
$(FUZZ): %: %.o $B/tests/fuzz/replay.o $B/libtest.a $B/libbroker.a $B/libcontrolplane.a $(BASE)
	$(link) -lcmocka

# The simulators: tests/sim/x_sim.c with what they share.
sim_obj = $(patsubst %.c,$B/%.o,$(filter-out %_sim.c,$(1)))
SIMS := $(patsubst %.c,$B/%,$(wildcard tests/sim/*_sim.c))
SIM_SHARED := $(call sim_obj,$(filter-out tests/sim/fleet_% tests/sim/append_% tests/sim/replicator_% \
                tests/sim/election_%,$(wildcard tests/sim/*.c)))
$B/tests/sim/%.o: CFLAGS += -O2
$(filter-out %/fleet_sim %/append_sim %/replicator_sim %/election_sim,$(SIMS)): %: %.o $(SIM_SHARED) $B/libbroker.a $(BASE)
	$(link)

# Of the control plane and the agents, whose clock and chance are the simulator's.
SIM_SHARED.fleet_sim := $(call sim_obj,$(wildcard tests/sim/fleet_*.c)) $B/tests/sim/sim.o
SIM_LIBS.fleet_sim := $B/libcontrolplane.a $B/libagent.a
SIM_FLAGS.fleet_sim := -Wl,--wrap=rng_system -Wl,--wrap=clock_wall_ms -Wl,--wrap=clock_mono_ms
$B/tests/sim/fleet_sim: LDLIBS += $(SIM_FLAGS.fleet_sim)
$B/tests/sim/fleet_sim: %: %.o $(SIM_SHARED.fleet_sim) $(SIM_LIBS.fleet_sim) $(BASE)
	$(link)

# Its own objects replace the threads, the clocks and part of the broker (tests/sim/append_broker.c).
SIM_SHARED.append_sim := $(call sim_obj,$(wildcard tests/sim/append_*.c)) $B/tests/sim/sim.o $B/tests/lib/fault_fs.o
SIM_FLAGS.append_sim := -Wl,--wrap=log_roll_pending
$B/tests/sim/append_sim: LDLIBS += $(SIM_FLAGS.append_sim)
$B/tests/sim/append_sim: %: %.o $(SIM_SHARED.append_sim) $B/libbroker.a $(BASE)
	$(link)

SIM_SHARED.replicator_sim := $(call sim_obj,$(wildcard tests/sim/replicator_*.c)) $B/tests/sim/sim.o
SIM_LIBS.replicator_sim := $B/libreplicator.a
$B/tests/sim/replicator_sim: %: %.o $(SIM_SHARED.replicator_sim) $(SIM_LIBS.replicator_sim) $(BASE)
	$(link)

# Replicated klammds with a model of etcd.
SIM_SHARED.election_sim := $(call sim_obj,$(wildcard tests/sim/election_*.c)) $B/tests/sim/sim.o
SIM_LIBS.election_sim := $B/libcontrolplane.a
SIM_FLAGS.election_sim := $(SIM_FLAGS.fleet_sim) $(addprefix -Xlinker --wrap=,etcd_call etcd_get_cluster \
                            etcd_select_cluster lease_get lease_explain lease_pin restart_now)
$B/tests/sim/election_sim: LDLIBS += $(SIM_FLAGS.election_sim)
$B/tests/sim/election_sim: %: %.o $(SIM_SHARED.election_sim) $(SIM_LIBS.election_sim) $(BASE)
	$(link)

sims: $(SIMS)

sim: sims ## simulate clusters under faults, once for each seed; SEEDS=1-5000 SIMS_RUN="raft txn ..." (default: all)
	@tests/sim/run.sh $B $(foreach s,$(or $(SIMS_RUN),raft cluster group txn share compaction append tier cut fleet replicator election),$s=$(or $(SEEDS),1-5000))

# One simulator with one file of the code under test replaced (tests/sim/mutants.sh).
sim-mutant:
	@$(CC) $(KLAMM_CFLAGS) -O2 -w -o $(OUT) $(MUTANT) $B/tests/sim/$(SIM).o \
	    $(or $(SIM_SHARED.$(SIM)),$(SIM_SHARED)) -Wl,--start-group $(or $(SIM_LIBS.$(SIM)),$B/libbroker.a) \
	    $(BASE) -Wl,--end-group $(SIM_FLAGS.$(SIM)) $(KLAMM_LDLIBS)

# The same for one unit test program, such as UNIT=broker/replica/leader_test.
unit-mutant:
	@$(CC) $(KLAMM_CFLAGS) -w -o $(OUT) $(MUTANT) $B/$(UNIT).o -Wl,--start-group $B/libtest.a \
	    $B/lib$(firstword $(subst /, ,$(UNIT))).a $(BASE) -Wl,--end-group $(KLAMM_LDLIBS) -lcmocka

fuzz-targets: $(FUZZ)

fuzz: ## look for crashes with libFuzzer (needs clang); SECONDS=60
	@scripts/fuzz.sh run $(or $(SECONDS),60)

include tests/suites.mk

unit: $(TESTS) ## build and run the unit tests
	@scripts/unit.sh $(TESTS)

lint: programs ## check the layers, include and call cycles, banned functions, sizes and headers
	@KLAMM_BUILD=$(abspath $B) tests/lint/all.sh

deps: ## install the packages that the build lacks (Debian, Ubuntu), or list what is missing
	@scripts/deps.sh build

run: ## install missing packages, build, and run a cluster on this machine until Ctrl-C
	@scripts/deps.sh build
	@$(MAKE) --no-print-directory -j$$(nproc) programs
	@$B/klamm dev --data-dir var/dev

programs: $(PROGRAMS) ## build the five programs; MODE=debug, rel, asan or tsan

# Of MODE=rel unless MODE is given; DESTDIR is where a package is made.
PREFIX ?= /usr/local
INSTALL_MODE := $(if $(findstring file,$(origin MODE)),rel,$(MODE))
install: ## install the programs, manual pages, systemd services and Terraform provider; PREFIX=/usr/local DESTDIR= TERRAFORM=yes
	@scripts/deps.sh build
	@$(MAKE) --no-print-directory -j$$(nproc) MODE=$(INSTALL_MODE) programs
	@scripts/install.sh build/$(INSTALL_MODE) "$(DESTDIR)" "$(PREFIX)"
	@[ "$(TERRAFORM)" = no ] || { $(MAKE) --no-print-directory terraform && scripts/provider.sh install "$(DESTDIR)$(PREFIX)"; }

# CGO_ENABLED=0: one file that runs on any Linux.
terraform: ## build the Terraform provider into build/terraform (docs/guides/terraform.md)
	@scripts/deps.sh terraform
	@scripts/provider.sh build

package: ## build Debian packages into build/packages; VERSION= replaces the version
	@scripts/deps.sh package
	@$(MAKE) --no-print-directory -j$$(nproc) MODE=$(INSTALL_MODE) programs
	@scripts/package.sh $(INSTALL_MODE) build/packages $(VERSION)

dist: ## build a relocatable archive for other Linux distributions into build/dist; VERSION= replaces the version
	@scripts/deps.sh build
	@$(MAKE) --no-print-directory -j$$(nproc) MODE=$(INSTALL_MODE) dist-programs
	@CC="$(CC)" deploy/dist/build.sh build/$(INSTALL_MODE)/dist $(or $(DIST_DIR),build/dist) $(DIST_STATIC)

images: ## build the container images klamm and klamm-broker with Docker or Podman; ENGINE= BASE_IMAGE=
	@deploy/images/build.sh

# Each target installs packages first, so the build and the suites run in a second make.
test: ## install missing packages, build, and run the quick suites; SUITES= UNIT_TESTS=broker/log/%
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory suites SUITES="$(or $(SUITES),$(TEST_SUITES))"

check: ## run the rest of the CI gate (linters, sanitizers, simulators, faults, upgrades); SUITES=
	@scripts/deps.sh check
	@$(if $(SUITES),,$(MAKE) --no-print-directory suites SUITES="$(CHECK_FIRST)" WHILE_IDLE="$(CHECK_BUILDS)")
	@$(MAKE) --no-print-directory suites SUITES="$(or $(SUITES),$(CHECK_LAST))"

slow: ## run the suites that CI does not run; SUITES="terraform hosts"
	@scripts/deps.sh interop
	@$(if $(filter containers kubernetes,$(or $(SUITES),containers)),scripts/deps.sh containers)
	@$(MAKE) --no-print-directory suites SUITES="$(or $(SUITES),$(SLOW_SUITES))"

soak: ## run hours of faults, power cuts and simulation, and the packages under systemd; SUITES=
	@scripts/deps.sh soak
	@$(MAKE) --no-print-directory suites SUITES="$(or $(SUITES),$(SOAK_SUITES))" AT_ONCE=1

list-suites: ## print the names that SUITES accepts
	@printf '%s\n' 'test: $(TEST_SUITES)' 'check: $(CHECK_SUITES)' 'slow: $(SLOW_SUITES)' 'soak: $(SOAK_SUITES)'

# Everything is built before the first suite starts, so that no two suites write the same file. WHILE_IDLE names
# targets of another build directory, which get only the processor time that the suites leave.
AT_ONCE ?= 2
UNKNOWN_SUITES = $(filter-out $(ALL_SUITES),$(SUITES))
suite_args = $(foreach s,$(1),$s='$(suite.$s)')
suites:
	$(if $(SUITES),,$(error SUITES is empty; `make list-suites` prints the names))
	$(if $(UNKNOWN_SUITES),$(error no suite named $(UNKNOWN_SUITES); `make list-suites` prints the names))
	@$(MAKE) -s -j$$(nproc) programs $(foreach s,$(SUITES),$(needs.$s))
	@$(if $(WHILE_IDLE),chrt --idle 0 $(MAKE) -s -j$$(nproc) $(WHILE_IDLE) & trap wait EXIT;) \
	KLAMM_BUILD=$(abspath $B) AT_ONCE=$(AT_ONCE) scripts/suites.sh $B \
	    $(call suite_args,$(filter-out $(EXCLUSIVE_SUITES),$(SUITES))) \
	    --exclusive $(call suite_args,$(filter $(EXCLUSIVE_SUITES),$(SUITES)))

# Two makes must not write to build/asan at once, so the second target waits for the first.
sanitized-programs:
	@$(MAKE) --no-print-directory MODE=asan B=build/asan programs build/asan/tests/asan/probe
sanitized: sanitized-programs
	@$(MAKE) --no-print-directory MODE=asan B=build/asan $(TESTS:$B/%=build/asan/%) fuzz-targets

optimized:
	@$(MAKE) --no-print-directory MODE=rel B=build/rel programs

# ThreadSanitizer checks only the broker and the unit tests that start threads.
THREAD_TESTS := $(patsubst %.c,build/tsan/%,$(filter common/threads/% %_threads_test.c,$(TEST_SRC)))
thread-sanitized:
	@$(MAKE) --no-print-directory MODE=tsan B=build/tsan build/tsan/klamm-broker build/tsan/tests/threads/race_probe \
	    $(THREAD_TESTS)

# The releases that the suite upgrade starts.
released:
	@awk '/^[0-9]/ && $$3 != "-" { print $$3 }' tests/upgrade/versions.txt | \
	    MAKEFLAGS= xargs -n 1 tests/upgrade/released.sh >/dev/null

clean:
	rm -rf build

-include $(OBJ:.o=.d) $(SIM_SHARED:.o=.d) $(SIM_SHARED.fleet_sim:.o=.d) $(SIM_SHARED.append_sim:.o=.d) \
         $(SIM_SHARED.election_sim:.o=.d) $(SIMS:%=%.d) $(FUZZ:%=%.d) $B/tests/fuzz/replay.d \
         $(patsubst %.c,$B/%.d,$(wildcard tests/interop/*/*.c tests/bench/*.c tests/faults/*.c tests/hosts/*.c \
             scripts/reference/*.c tests/objects/*.c tests/etcd/*.c tests/replicator/tools/*.c))
