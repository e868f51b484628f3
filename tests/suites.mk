# The test suites, included by the Makefile. CONTRIBUTING.md says which to run for a change.
#
#   suite.NAME   its command; it ends with `N passed, N failed` and must contain no single quote
#   needs.NAME   make targets to build first, in addition to the five programs
#
# Suites start in the order listed, two at a time, so the longest come first, and suites that wait alternate with
# suites that compute. Linters and simulators have no deadlines, so they run with `nice` and use the processor time
# that the other suite leaves while it waits.

# make test and make check are the CI gate: fixed seeds, no assertion about speed, no retries.
TEST_SUITES  := core rest unit lint reference bench-method swarm-checker
# The first suites of make check often wait, so the programs that the last ones need are built meanwhile.
CHECK_FIRST  := integration lint-new swarm-quick sim guides etcd replicator faults power-cuts power-model lint-console \
                  lint-go lint-helm portability
CHECK_LAST   := upgrade asan unit-asan docs threads fuzz mixed-cluster recorded-tools
CHECK_BUILDS := released sanitized optimized thread-sanitized
CHECK_SUITES := $(CHECK_FIRST) $(CHECK_LAST)
INTEROP      := $(addprefix interop-,codec log metadata clients config tools replication applications groups txn \
                  records security sasl iam acls share tls quorum properties tiered producers outages)
SLOW_SUITES  := integration-all bare-debian sim-mutants sim-more sim-long terraform terraform-aws console packages \
                prometheus hosts speed $(INTEROP) faults-mixed migrate upgrade-all lint-deep \
                threads-all faults-threads power-cuts-threads arm object-stores swarm \
                etcd-all faults-etcd replicator-all replicator-kills replicator-mistakes containers kubernetes \
                bare-debian-13 dist
SOAK_SUITES  := systemd sim-soak faults-soak faults-mixed-soak power-cuts-soak rolls console-soak hosts-upgrade copy \
                replicator-soak swarm-soak
ALL_SUITES   := $(TEST_SUITES) $(CHECK_SUITES) $(SLOW_SUITES) $(SOAK_SUITES)

# These run with nothing beside them: a starved JVM misses its own timeouts, and speed is measured on an idle machine.
# packages and systemd relink the programs with another version, which would break a suite that starts them.
# integration-all uses every core itself, and its largest catalog must reach the brokers within klammd's 8 seconds.
EXCLUSIVE_SUITES := mixed-cluster recorded-tools $(INTEROP) faults-mixed migrate faults-mixed-soak rolls hosts speed \
                  faults-etcd packages systemd replicator-all replicator-kills replicator-soak swarm swarm-soak \
                  integration-all replicator-mistakes containers kubernetes dist

MIXED       := --controllers klamm,klamm,apache --brokers klamm,klamm,apache,apache
replicator_kills = tests/replicator/run.sh campaign.py $(1) && tests/replicator/run.sh campaign.py --engine apache3 $(1)
HOSTS_TOOLS := $B/tests/hosts/switch $B/tests/bench/load

# make test
suite.core         = tests/integration/run.sh --core
suite.unit         = scripts/unit.sh $(needs.unit)
needs.unit         = $(filter $(addprefix $B/,$(or $(UNIT_TESTS),%)),$(TESTS))
suite.rest         = tests/integration/rest/run.sh
suite.lint         = nice tests/lint/all.sh
suite.reference    = python3 -B scripts/reference/generate.py --check
needs.reference    = $(REFERENCE_TOOLS)
suite.bench-method = python3 -B tests/bench/method_test.py
suite.swarm-checker = python3 -B tests/swarm/violations_test.py && python3 -B tests/swarm/plan_test.py

# make check
suite.integration    = tests/integration/run.sh
suite.sim            = nice tests/sim/run.sh $B raft=1-4000 cluster=1-800 group=1-70 txn=1-500 share=1-300 \
                          compaction=1-300 append=1-800 tier=1-2000 cut=1-1000 fleet=1-12 replicator=1-40 \
                          election=1-8
needs.sim            = sims
suite.upgrade        = tests/upgrade/run.sh
needs.upgrade        = released
suite.etcd           = tests/etcd/run.sh
needs.etcd           = $B/tests/etcd/journal_contract
suite.replicator     = tests/replicator/run.sh
needs.replicator     = $B/tests/replicator/tools/compare
suite.lint-go        = nice tests/terraform/checks.sh --changed
suite.lint-new       = tests/lint/new_files_test.py && nice tests/lint/new_files.py
suite.lint-helm      = tests/kubernetes/lint.sh
suite.portability    = python3 -B tests/bare/portability_test.py
suite.lint-console   = tests/console/types.sh
suite.unit-asan      = scripts/unit.sh $(TESTS:$B/%=build/asan/%)
needs.unit-asan      = sanitized
suite.asan           = tests/asan/run.py build/asan
needs.asan           = sanitized-programs
suite.fuzz           = scripts/fuzz.sh replay build/asan
needs.fuzz           = sanitized
suite.faults         = tests/faults/run.sh --faults 20 --kinds process,network,disk --seed 7
# Damaged segments before tiering is enabled, and Express with cuts. The excluded items need a JVM, a release or etcd.
suite.swarm-quick    = tests/swarm/run.sh 274,271 --without java,upgrade,standbys
needs.swarm-quick    = $B/tests/hosts/switch
suite.power-cuts     = tests/faults/run.sh power --cuts 15 --seed 7
suite.power-model    = tests/faults/run.sh disk
suite.threads        = tests/threads/run.py build/tsan $(THREAD_TESTS)
needs.threads        = thread-sanitized
suite.docs           = tests/docs/run.sh
needs.docs           = $B/tests/hosts/switch optimized
suite.guides         = tests/docs/run.sh guides
suite.mixed-cluster  = tests/interop/replication/run.sh \
                          replicas_of_both_kinds_hold_the_same_bytes_under_klamms_controller
suite.recorded-tools = tests/interop/tools/run.sh --recorded

# make slow
$(foreach s,$(INTEROP),$(eval suite.$s = tests/interop/$(s:interop-%=%)/run.sh))
$(foreach s,$(INTEROP),$(eval needs.$s = $(patsubst %.c,$B/%,$(wildcard tests/interop/$(s:interop-%=%)/*.c))))
suite.integration-all = tests/integration/run.sh --full && for name in delivery replicator serverless encryption; do \
                            KLAMM_FULL=1 tests/integration/rest/run.sh $${name}_test.py || exit; done
suite.upgrade-all     = tests/upgrade/run.sh --all
suite.lint-deep       = tests/lint/new_files.py --deep && tests/terraform/checks.sh
suite.speed           = tests/speed.sh
needs.speed           = all
suite.arm             = tests/arm/run.sh
suite.bare-debian     = tests/bare/run.sh
suite.bare-debian-13  = tests/bare/run.sh 13
suite.dist            = tests/dist/run.sh
suite.containers      = tests/containers/run.sh
suite.kubernetes      = tests/kubernetes/run.sh
suite.packages        = tests/packages/run.sh
suite.sim-mutants     = tests/sim/mutants.sh $B
needs.sim-mutants     = all sims
suite.sim-more        = tests/sim/run.sh $B raft=4001-8000 cluster=801-2500 group=71-300 txn=501-1000 share=301-500 \
                            compaction=301-1000 append=801-4000 tier=2001-10000 cut=1001-5000 fleet=13-60 replicator=41-400 \
                            election=9-80
needs.sim-more        = sims
suite.sim-long        = tests/sim/run.sh $B raft=10001-27000 cluster=10001-15400 group=1001-1530 txn=1001-4800 \
                            share=1001-1600 compaction=1001-3200 append=10001-18000 tier=10001-40000 \
                            cut=5001-20000 fleet=1001-1080 replicator=1001-1800 election=1001-1200
needs.sim-long        = sims
suite.terraform       = tests/terraform/run.sh
suite.terraform-aws   = tests/interop/terraform/run.sh
suite.console         = tests/console/run.sh
suite.prometheus      = tests/prometheus/run.sh
suite.object-stores   = python3 -B tests/objects/contract_test.py $B/tests/objects/contract && \
                            tests/integration/run.sh tiered_s3_test.py object_store_health_s3_test.py managed_recovery_test.py
needs.object-stores   = all $B/tests/objects/contract
suite.hosts           = tests/hosts/run.sh
needs.hosts           = $(HOSTS_TOOLS)
suite.etcd-all        = tests/etcd/run.sh --all
needs.etcd-all        = $(needs.etcd)
suite.faults-etcd     = tests/hosts/run.sh power_failure_test.py && tests/hosts/run.sh replicated_test.py
needs.faults-etcd     = $(HOSTS_TOOLS)
suite.replicator-all  = tests/replicator/run.sh --full
needs.replicator-all  = $(needs.replicator)
suite.replicator-kills = $(call replicator_kills,--records 1000000 --kills 20)
needs.replicator-kills = $(needs.replicator) $B/tests/replicator/tools/traffic
suite.replicator-mistakes = tests/replicator/run.sh mistakes.py 1-100
suite.faults-mixed    = tests/faults/run.sh --faults 12 --seed 7 $(MIXED)
suite.swarm           = tests/swarm/run.sh 1-30
needs.swarm           = $(needs.swarm-quick)
suite.migrate         = tests/faults/run.sh migrate --seed 7

# With threads forced on. Each suite fails unless the brokers' logs show that the threads were used.
suite.threads-all        = tests/threads/run.py --all build/tsan $(THREAD_TESTS)
needs.threads-all        = thread-sanitized
suite.faults-threads     = KLAMM_TEST_THREADS=random tests/faults/run.sh --faults 40 --kinds process,network,disk --seed 7
suite.power-cuts-threads = KLAMM_TEST_THREADS=random tests/faults/run.sh power --cuts 30 --seed 7

# make soak: hours, before a release, with different seeds each day.
DAY       = $(shell expr $$(date +%j) \* 1000000)
day_seeds = $(1)=$(DAY)-$(shell expr $(DAY) + $(2))
suite.systemd           = tests/systemd/run.sh
suite.sim-soak          = tests/sim/run.sh $B $(call day_seeds,raft,400000) $(call day_seeds,cluster,120000) \
                              $(call day_seeds,group,12000) $(call day_seeds,txn,80000) $(call day_seeds,share,12000) \
                              $(call day_seeds,compaction,80000) $(call day_seeds,append,150000) \
                              $(call day_seeds,fleet,5000) $(call day_seeds,replicator,10000)
needs.sim-soak          = sims
suite.faults-soak       = tests/faults/run.sh --faults 300 --kinds process,network,disk --seed $(DAY)
suite.faults-mixed-soak = tests/faults/run.sh --faults 100 --seed $(DAY) $(MIXED)
suite.swarm-soak        = tests/swarm/run.sh $(DAY)- --minutes 120
needs.swarm-soak        = $(needs.swarm)
suite.power-cuts-soak   = tests/faults/run.sh power --cuts 200 --seed $(DAY)
suite.rolls             = KLAMM_FULL=1 tests/interop/security/run.sh
suite.console-soak      = KLAMM_FULL=1 tests/console/run.sh
suite.hosts-upgrade     = tests/hosts/run.sh upgrade
needs.hosts-upgrade     = $(HOSTS_TOOLS)
suite.replicator-soak   = $(call replicator_kills,--seed $(DAY)) && tests/replicator/run.sh two_way.py
needs.replicator-soak   = $(needs.replicator-kills)
suite.copy              = KLAMM_COPY_RECORDS=10000000 KLAMM_COPY_KILLS=120 tests/integration/run.sh copy_job_test.py
