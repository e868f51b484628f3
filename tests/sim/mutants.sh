#!/bin/bash
# Breaks the code under test, one line at a time, and requires a simulator or a unit test to detect each.
#
#   tests/sim/mutants.sh BUILD_DIR [NAME...]      (after make all sims; without names, every mutant runs)
# A mutant is compiled alone and linked before the libraries, so that its code takes the original's
# place. It counts as found when a seed below its bound breaks a rule or trips an INVARIANT. Where that
# takes long, SEED/BOUND names a seed that found it, which is tried first.
# A `rare` line names a unit test program instead, which must pass with the original file and fail with
# the mutant.
set -u
cd "$(dirname "$0")/../.." || exit 1
build=$1
shift
wanted=" $* "
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# What the lives from one seed up to another say of a broken rule; nothing when they keep them all.
broken() { # mutant, seconds, first seed, the one after the last
    timeout "$2" "$1" "$3" "$4" 2>&1 | grep -E '^seed|invariant' | tr '\n' ' '
}

write_mutant() { # name, file, sed expression
    if ! sed "$3" "$2" >"$work/$1.c"; then
        echo "FAIL  mutant $1: sed failed on $2"
        return 1
    fi
    if cmp -s "$2" "$work/$1.c"; then
        echo "FAIL  mutant $1: the expression changes nothing in $2"
        return 1
    fi
}

check_with_simulator() { # name, simulator, seeds, file, sed expression
    local mutant=$work/$1 said
    write_mutant "$1" "$4" "$5" || return 1
    if ! make -s B="$build" MUTANT="$mutant.c" SIM="$2" OUT="$mutant" sim-mutant; then
        echo "FAIL  mutant $1: it does not build"
        return 1
    fi
    said=
    case $3 in */*) said=$(broken "$mutant" 60 "${3%/*}" $((${3%/*} + 1))) ;; esac
    [ -n "$said" ] || said=$(broken "$mutant" 600 1 "${3#*/}")
    rm "$mutant"
    if [ -z "$said" ]; then
        echo "FAIL  mutant $1: not found in ${3#*/} seeds or ten minutes"
        return 1
    fi
    echo "mutant $1: $said"
}

link_unit_test() { # unit test, source file that replaces its library object, program
    make -s B="$build" UNIT="$1" MUTANT="$2" OUT="$3" unit-mutant
}

# Writes the output to PROGRAM.log and removes the program. Returns 124 after a timeout.
run_unit_test() { # program
    local status=0
    timeout 300 "$1" >"$1.log" 2>&1 || status=$?
    rm "$1"
    return $status
}

# Prints the failed test cases and violated invariants of a unit test log on one line.
list_failures() { # log
    sed -nE 's/^\[  FAILED  \] ([[:alnum:]_]+)$/\1/p; /^\[/!{/invariant/p}' "$1" | sort -u | paste -sd ' '
}

check_with_unit_test() { # name, unit test, file, sed expression
    local mutant=$work/$1 original=$work/$1.original status=0 failures
    write_mutant "$1" "$3" "$4" || return 1
    # The original is linked like the mutant, so that the two programs differ only in the mutation.
    if ! link_unit_test "$2" "$3" "$original"; then
        echo "FAIL  mutant $1: $2 does not build without the mutation"
        return 1
    fi
    if ! run_unit_test "$original"; then
        echo "FAIL  mutant $1: $2 does not pass without the mutation: $(list_failures "$original.log")"
        return 1
    fi
    if ! link_unit_test "$2" "$mutant.c" "$mutant"; then
        echo "FAIL  mutant $1: it does not build"
        return 1
    fi
    run_unit_test "$mutant" || status=$?
    failures=$(list_failures "$mutant.log")
    if [ $status = 124 ]; then
        echo "FAIL  mutant $1: $2 timed out"
        return 1
    fi
    if [ $status = 0 ] || [ -z "$failures" ]; then
        echo "FAIL  mutant $1: $2 reports no failure (exit status $status)"
        return 1
    fi
    echo "mutant $1: $2: $failures"
}

# As many at once as there are processors.
start_check() { # check function, name, further arguments of the function
    case "$wanted" in "  " | *" $2 "*) ;; *) return ;; esac
    while [ "$(jobs -pr | wc -l)" -ge "$(nproc)" ]; do wait -n; done
    { "$@" >"$work/$2.out" 2>&1; echo $? >"$work/$2.status"; } &
}

mutant() { # name, simulator, seeds, file, sed expression
    start_check check_with_simulator "$@"
}

# A defect that the simulators rarely reach, or that other code masks in a whole cluster.
rare() { # name, unit test, file, sed expression
    start_check check_with_unit_test "$@"
}

election=broker/raft/raft_election.c
peers=broker/raft/raft_peers.c
raft=broker/raft/raft.c
mutant vote-not-persisted raft_sim 3066/100000 $election \
    '/q.voted_directory = ev->from/,/granted = true/s/raft_persist(r, q, out);/r->durable = q;/'
mutant vote-for-a-shorter-log raft_sim 60/100000 $election \
    's/RAFT_NOBODY && up_to_date(r, ev)/RAFT_NOBODY/'
mutant vote-twice-in-an-epoch raft_sim 100000 $election \
    's/if (r->durable.voted != RAFT_NOBODY)/if (false)/'
mutant candidate-not-persisted raft_sim 450/100000 $election \
    '/^static void become_candidate/,/^}/s/raft_persist(r, q, out);/r->durable = q;/'
mutant pre-votes-count-as-votes raft_sim 100000 $election \
    's/if (r->state == RAFT_PROSPECTIVE)$/if (false)/'
mutant leads-again-after-restart raft_sim 100000 $raft \
    '/^static void on_start/,/^}/s/raft_become_resigned(r, ev->now_ms, out)/raft_become_leader(r, ev->now_ms, 0, out)/'
mutant smaller-majority raft_sim 100000 $peers \
    's/nth(ends, r->voters_n, r->voters_n \/ 2)/nth(ends, r->voters_n, (r->voters_n - 1) \/ 2)/'
mutant smaller-majority-of-votes raft_sim 100000 $raft \
    's/return r->voters_n \/ 2 + 1;/return (r->voters_n + 1) \/ 2;/'
mutant commits-an-older-epoch raft_sim 100000 $peers \
    's/to > r->epoch_start && to > r->high_watermark/to > r->high_watermark/'
mutant counts-what-is-not-flushed raft_sim 100000 $peers \
    's/return r->flushed;/return r->end;/; s/if (to > r->flushed)/if (false)/'
mutant follower-counts-what-is-not-flushed raft_sim 100000 $raft \
    's/int64_t to = r->committed < r->flushed ? r->committed : r->flushed;/int64_t to = r->committed < r->end ? r->committed : r->end;/'
mutant truncates-to-its-own-end raft_sim 100000 $raft \
    's/if (local.epoch == diverging.epoch \&\& diverging.end_offset < to)/if (false)/'
mutant two-voter-changes-at-once raft_sim 159/100000 $peers \
    's/r->high_watermark > r->voters_offset;/true;/'
mutant voters-change-before-the-epoch-is-committed raft_sim 453/100000 $peers \
    's/r->state == RAFT_LEADER \&\& raft_reported_high_watermark(r) >= 0/r->state == RAFT_LEADER/'
mutant never-stands-again raft_sim 100000 $election \
    '/case RAFT_PROSPECTIVE:/{n;s/stand_back(r, now_ms, out)/r->deadline_ms = RAFT_NEVER/}'

leader=broker/replica/leader.c
follower=broker/replica/follower.c
brokers=broker/controller/core/brokers.c
mutant acks-before-the-isr-has-it cluster_sim 100000 $leader \
    's/return r->id != l->self \&\& (r->maximal/return r->id != l->self \&\& (false/'
mutant isr-joined-before-caught-up cluster_sim 100000 $leader \
    's/r->end >= l->high_watermark \&\& r->end >= l->epoch_start/r->end >= 0/'
mutant who-is-to-join-does-not-count cluster_sim 100000 $leader \
    's/r->id != l->self \&\& (r->maximal ||/r->id != l->self \&\& (r->committed ||/; s/caught_up(l, r, c) \&\& eligible(r, c)));/false));/'
mutant leaves-without-the-controllers-word cluster_sim 100000 $leader \
    '/^static unsigned propose_leaves/,/^}/s/l->proposal_n = 0;/l->proposal_n = 0; for (int32_t i = 0; i < l->replicas_n; i++) if (must_leave(l, \&l->replicas[i], c)) { l->replicas[i].committed = l->replicas[i].maximal = false; l->committed_n--; l->maximal_n--; }/'
mutant reverts-what-may-be-taken cluster_sim 366/100000 $leader \
    '/case KF_ERR_INVALID_UPDATE_VERSION:/d; s/case KF_ERR_INELIGIBLE_REPLICA:/case KF_ERR_INELIGIBLE_REPLICA: case KF_ERR_INVALID_UPDATE_VERSION:/'
rare joins-a-dead-incarnation broker/replica/leader_test $leader \
    's/r->broker_epoch == reg->epoch/true/; s/r->id, r->broker_epoch >= 0 ? r->broker_epoch : -1 }/r->id, -1 }/'
rare names-the-incarnation-of-now broker/replica/leader_test $leader \
    's/if (l->proposal\[i\].id == l->self)/l->proposal[i].epoch = leader_replica(l, l->proposal[i].id) ? leader_replica(l, l->proposal[i].id)->broker_epoch : -1; for (int32_t i = 0; i < l->proposal_n; i++) if (l->proposal[i].id == l->self)/'
mutant high-watermark-with-a-small-isr cluster_sim 100000 $leader \
    's/if (l->committed_n < leader_min_isr(l))/if (false)/'
mutant no-truncation-by-epoch cluster_sim 100000 $follower \
    's/return a->diverging_epoch >= 0 ? diverges(l, a) : act(FOLLOWER_TAKE);/return act(FOLLOWER_TAKE);/'
mutant truncates-to-the-high-watermark cluster_sim 100000 $follower \
    's/return cut_or_begin(l, least(least(a->local_end, a->diverging_end), l->end), a->leader_start);/return cut_to(l, l->high_watermark);/'
rare believes-what-the-leader-has-deleted broker/replica/follower_test $follower \
    's/if (leader_start >= 0 \&\& offset <= leader_start)/if (false)/'
rare hears-the-dead broker/replica/leader_test $leader \
    's/(r->broker_epoch > f->broker_epoch ||/(false ||/'
mutant high-watermark-above-its-end cluster_sim 100000 $follower \
    's/return leader < 0 ? l->high_watermark : least(leader, l->end);/return leader < 0 ? l->high_watermark : leader;/'
mutant elects-outside-the-isr cluster_sim 100000 broker/controller/core/election.c \
    's/(in(d->isr, id) || (d->isr.n == 0 \&\& in(d->elr, id)))/true/'
mutant the-last-leads-for-the-longest cluster_sim 15593/100000 broker/controller/core/election.c \
    's/if (!c->asks_ends ||/if (d->c->longest || !c->asks_ends ||/'
rare a-stray-epoch-is-the-longest broker/controller/core/election_test broker/controller/core/election.c \
    's/if (!stray \&\& /if (/'
mutant takes-an-isr-of-the-fenced cluster_sim 123/100000 broker/controller/core/partitions.c \
    's/if (!b || b->fenced || b->in_controlled_shutdown ||/if (!b ||/'
mutant isr-of-another-incarnation cluster_sim 7302/100000 broker/controller/core/partitions.c \
    's/w->epochs\[n\] != -1 \&\& w->epochs\[n\] != b->epoch/false/'
mutant an-unclean-end-is-a-clean-one cluster_sim 100000 $brokers \
    's/core_elr(k->c) \&\& unclean/false/'
mutant fenced-but-in-the-isr cluster_sim 100000 $brokers \
    '/^static void fence(/,/^}/s/change_remove_broker(k, b->id, false);//'

beat=broker/group/beat.c
offset_commit=broker/group/offsets/offset_commit.c
mutant gives-what-another-has group_sim 5000 $beat \
    's/t->partitions\[k\]) != -1 \&\&/t->partitions[k]) == -2 \&\&/'
mutant gives-before-it-is-given-up group_sim 5000 $beat \
    's/if (revoked.n \&\& still_has(b, \&revoked))/if (false)/'
mutant takes-over-without-a-record group_sim 70/5000 $beat \
    's/if (!b->m) .*/if (!before(b))/; s/p = \&b->m->now;/p = \&before(b)->now;/'
mutant forgets-topics-that-grew group_sim 202/20000 broker/group/consumer/consumer_time.c \
    's/if (written)$/if (true)/'
mutant takes-the-converted-for-assigned group_sim 939/5000 broker/group/consumer/consumer_migrate.c \
    's/consumer_put_epoch(s->out, group->id, c->generation, 0);/{ struct consumer_info t = { 0 }; t.topics = all->infos[0].topics; t.topics_n = all->infos[0].topics_n; consumer_put_epoch(s->out, group->id, c->generation, consumer_hash(s, \&consumer_none, NULL, \&t)); }/'
rare keeps-who-was-out broker/group/consumer/consumer_test broker/group/consumer/consumer_classic.c \
    's/return !b->m \&\& !b->replaced \&\& q->member_id.n.*/return false;/'
mutant answers-before-it-is-replicated group_sim 5000 broker/group/groups.c \
    's/call->required = call->failed ? call->required : end;/call->required = -1;/'
mutant a-lost-answer-is-not-told-again group_sim 76/5000 broker/group/streams/streams_heartbeat.c \
    '/^static bool must_hear_again/,/^}/s/if (!b->m || !b->owned)/if (true)/'
rare any-generation-commits broker/group/classic/classic_test $offset_commit \
    's/if (q->generation_id_or_member_epoch != c->generation)/if (false)/'
rare any-member-epoch-commits broker/group/consumer/consumer_test $offset_commit \
    's/epoch < m->now.epoch \&\& is_owned_since(s, m, q, call)/true/'

decide=broker/txn/decide.c
decide_end=broker/txn/decide_end.c
producers=broker/replica/producer_state.c
mutant begins-with-the-old-epoch txn_sim 5000 $decide \
    '/^static struct txn_decision bump/,/else if/s/(int16_t)(t->epoch + 1)/t->epoch < 0 ? 0 : t->epoch/'
mutant any-epoch-adds txn_sim 20000 $decide \
    's/return t->epoch == q->epoch ? KF_ERR_NONE : KF_ERR_PRODUCER_FENCED;/return KF_ERR_NONE;/'
mutant any-epoch-ends txn_sim 20000 $decide_end \
    's/if (t->epoch != q->epoch \&\& !retried)/if (false)/; s/if (t->epoch != q->epoch)/if (false)/'
mutant an-abort-does-not-fence txn_sim 20000 $decide_end 's/fenced.epoch++;/;/'
mutant completes-without-its-markers txn_sim 5000 broker/txn/txns.c \
    's/return t->partitions_n == 0;/t->partitions_n = 0; return true;/'
mutant begins-without-the-coordinator txn_sim 20000 $producers \
    's/return b->transactional \&\& !(p/return false \&\& !(p/'
rare tickets-outlive-the-marker broker/replica/producer_state_test $producers \
    '/^bool producer_marker_apply/,/^}/s/void_ticket(s, m->producer_id);//'
mutant hears-an-old-coordinator txn_sim 10446/40000 $producers \
    's/m->coordinator_epoch < p->coordinator_epoch ? PRODUCER_OLD_COORDINATOR/false ? PRODUCER_OLD_COORDINATOR/'
mutant takes-late-markers txn_sim 90/40000 $producers \
    's/return m->version >= TXN_V2 .*/return false;/'
rare takes-old-epochs broker/replica/producer_state_test $producers 's/if (p \&\& b->epoch < p->epoch)/if (false)/'
mutant takes-a-batch-twice txn_sim 5000 $producers \
    's/if (b->first_sequence < 0)$/if (true)/; /^static bool follows/,/^}/s/return b->first_sequence == .*/return true;/; /^enum producer_verdict producer_decide/,/^}/s/if (old)/if (false)/'
mutant stable-before-it-is-replicated txn_sim 5000 $producers 's/if (t->last >= high_watermark)/if (false)/'
mutant aborted-offsets-count txn_sim 5000 broker/group/offsets/txn_offsets.c 's/if (commit)$/if (true)/'
rare offsets-are-told-before-they-are-stable broker/group/offsets/txn_offsets_test broker/group/offsets/offset_fetch.c \
    's/if (!call->stable)/if (true)/'

share_write=broker/share/share_write.c
share_ack=broker/share/share_ack.c
share_states=broker/share/share_states.c
mutant forgets-what-is-in-doubt share_sim 2088/20000 $share_write \
    's/(flight_is_final(f) || f->count))/false)/'
mutant forgets-how-often-the-acquired-were-delivered share_sim 2088/20000 $share_write \
    's/    if (p->doubtful)$/    if (false)/'
mutant believes-a-failed-write share_sim 102/5000 $share_write \
    '/^void share_partition_write_done/,/^}/s/if (ok)/if (true)/'
mutant any-leader-epoch-writes share_sim 5000 $share_states \
    '/^static struct share_decision write_refusal/,/^}/s/w->leader_epoch != -1 \&\& w->leader_epoch < known->leader_epoch/false/'
mutant a-read-does-not-fence share_sim 90/5000 $share_states \
    's/if (leader_epoch > known->leader_epoch) {/if (false) {/'
mutant takes-acks-of-anybody share_sim 76/5000 $share_ack \
    's/f->owner == owner \&\& f->lock_ms > now_ms/f->lock_ms > now_ms/'
mutant takes-acks-after-the-lock share_sim 5000 $share_ack \
    's/f->owner == owner \&\& f->lock_ms > now_ms/f->owner == owner/'
mutant never-gives-up share_sim 5000 $share_ack \
    's/flight_set(p, f, f->count < l->count_max ? SHARE_AVAILABLE : SHARE_ARCHIVED);/flight_set(p, f, SHARE_AVAILABLE);/'
mutant confirms-with-the-write-before share_sim 5000 $share_ack \
    's/p->written + 1 + p->write_open/p->written + 1/'
mutant begins-a-group-anew share_sim 82/5000 $share_states \
    's/if (known \&\& (start == -1 || .*/if (known \&\& false)/'
mutant alters-a-group-twice share_sim 992/10000 $share_states \
    's/if (known \&\& (start == -1 || .*/if (known \&\& start == -1)/'
mutant any-state-epoch-writes share_sim 888/5000 $share_states \
    '/^static struct share_decision write_refusal/,/^}/s/w->state_epoch != -1 \&\& w->state_epoch < known->state_epoch/false/'
share_beat=broker/group/share/share_heartbeat.c
mutant does-not-say-again-what-a-member-has share_sim 394/5000 $share_beat \
    's/missed_one(b, q) ||/false ||/'
mutant never-asks-again share_sim 5000 $share_beat \
    's/bool again = k->initializing.n \&\&/bool again = false \&\&/'
mutant those-who-leave-keep-their-places share_sim 2183/5000 $share_beat \
    '/^static void put_out/,/^}/s/share_epoch_after(k->epoch)/k->epoch/'

reconcile=controlplane/reconcile
plan=$reconcile/plan.c
update=controlplane/fleet/update.c
mutant touches-while-another-is-away fleet_sim 400 $plan 's/is_useless(o, p) || others_run(p)/true/'
rare forgets-what-was-placed-anew controlplane/reconcile/plan_test $plan \
    '/^static bool is_of_update/,/^}/s/p->revision >= .*/plan_has_touched(o, p);/'
rare two-that-failed-wait-for-each-other controlplane/reconcile/plan_test $plan 's/is_useless(o, p) || others_run(p)/others_run(p)/'
mutant undone-while-another-is-away fleet_sim 400 $plan 's/(!hurt || plan_names(hurt, p->node_id))/true/'
rare undoes-what-it-has-not-done controlplane/reconcile/plan_test $plan '/^void plan_undo/,/^}/s/if (!is_of_update(o, p))/if (!plan_covers(o, p))/'
rare told-before-it-is-touched controlplane/fleet/wanted_test $plan \
    '/^struct cluster_spec plan_get_spec/,/^}/s/if (o \&\& /if (false \&\& /'
mutant removed-before-drained fleet_sim 400 $plan 's/if (!is_over(c, o, "wish", &done))/if (is_over(c, o, "wish", \&done), done = true, false)/; s/empty ? PLAN_REMOVE : PLAN_RETURN/PLAN_REMOVE/'
mutant removed-though-not-drained fleet_sim 400 $plan 's/    if (!done)$/    if (false)/; s/empty ? PLAN_REMOVE : PLAN_RETURN/PLAN_REMOVE/'
mutant removed-without-the-second-look fleet_sim 400 $plan 's/stops.action == PLAN_DONE ? next(PLAN_FORGET, NULL) : stops/stops.action == PLAN_DONE ? next_of_forgotten(c, o, true) : stops/'
mutant removed-whatever-the-second-look-says fleet_sim 400 $plan 's/empty ? PLAN_REMOVE : PLAN_RETURN/PLAN_REMOVE/'
mutant forgotten-while-it-runs fleet_sim 400 $plan 's/return stops.action == PLAN_DONE ? next(PLAN_FORGET, NULL) : stops;/return next(PLAN_FORGET, NULL);/'
mutant what-is-stopped-is-launched fleet_sim 400 agent/supervise/supervise.c 's/return s->want_gone || s->want_stopped || s->shutdown;/return s->want_gone || s->shutdown;/'
mutant seen-stopped-before-the-stop fleet_sim 307/4000 controlplane/fleet/members.c 's/        p->seen = SEEN_STARTING;//'
mutant a-stale-report-counts fleet_sim 400 $reconcile/cluster.c 's/if (revision != p->revision || p->seen == SEEN_GONE)/if (p->seen == SEEN_GONE)/'
mutant gone-without-a-tombstone fleet_sim 400 $reconcile/cluster.c 's/return seen != SEEN_GONE || p->wanted == WANTED_GONE;/return true;/'
rare a-late-report-counts controlplane/reconcile/node_test $reconcile/node.c 's/if (report <= n->report)/if (false)/'
mutant any-agent-is-heard fleet_sim 400 $reconcile/node.c '/^bool reconcile_is_agent_of/,/^}/s/return .*/return n \&\& installation;/'
mutant a-node-is-given-up-that-is-there fleet_sim 400 $reconcile/node.c 's/if (!r->silent_since_ms)/if (false)/'
rare the-removed-count-as-running controlplane/fleet/act_test controlplane/fleet/act.c 's/    stop_counting_on(a, n);/    if (false) stop_counting_on(a, n);/'
mutant asks-an-old-backups-questions fleet_sim 400 controlplane/fleet/act.c 's/bool again = act_is_newer(a, p, s), /bool again = false \&\& act_is_newer(a, p, s), /'
rare revisions-come-twice controlplane/store/store_test controlplane/store/store.c 's/if (!e \&\& s->revision < clock_wall_ms())/if (false)/'
mutant a-restart-is-not-kept fleet_sim 400 $update '/p->restart = p->revision;/{n;s/store_put_process(a->store, p);//}'
mutant seen-as-before-the-touch fleet_sim 400 $update 's/p->seen = SEEN_STARTING;.*//'
mutant undone-but-not-in-the-spec fleet_sim 400 $update \
    '/^err_t act_undo/,/^}/s/store_replace_spec(.*);//'
mutant the-version-stays fleet_sim 400 $update '/^err_t act_end_update/,/^}/s/state == OPERATION_COMPLETE/false/'
rare a-wish-is-given-to-nobody controlplane/fleet/rebalance_test controlplane/fleet/rebalance.c \
    's/\*ret_again_ms = REBALANCE_AGAIN_MS;//'
mutant a-second-operation fleet_sim 400 controlplane/msk/update.c 's/cluster->state != CLUSTER_ACTIVE/false/'
mutant an-old-version-will-do fleet_sim 400 controlplane/msk/update.c 's/strcmp(json_string_value(version), cluster->current_version) != 0/false/'
mutant a-tombstone-is-ignored fleet_sim 400 agent/supervise/supervise.c 's/return shall_end(s) ? rest(s) : begin(s, e);/return begin(s, e);/'
mutant removes-what-still-runs fleet_sim 400 agent/supervise/supervise.c '/^static unsigned on_end/,/^}/s/return stop(s, e->now_ms);/return rest(s);/'

mutant cleans-what-is-not-decided compaction_sim 1000 broker/log/clean/clean.c \
    's/l->segments\[log_floor(l, stable)\]->base;/log_active(l)->base < stable ? log_active(l)->base : stable;/; /INVARIANT(l->segments\[/d'
mutant a-tombstone-goes-too-early compaction_sim 9949/10000 broker/log/clean/clean_batch.c 's/ && rec.offset <= r->map->latest//'
mutant cleaned-though-it-was-cut compaction_sim 9949/10000 broker/log/clean/clean.c 's/if (!still_there(/if (!c->groups[i].unchanged \&\& !still_there(/'
mutant an-empty-marker-tells-no-epoch compaction_sim 500/4000 broker/log/clean/clean_run.c 's/f.bare_marker && !bears &&/f.bare_marker \&\&/'
mutant a-copy-joins-another-log compaction_sim 1000 broker/log/lookup.c 's/mine == its;/true;/'
mutant an-old-snapshot-after-a-cut compaction_sim 10426/4000 broker/server/producers_read.c 's/p->producers_files ? end : //'
rare markers-below-the-start-are-not-read broker/server/producers_test broker/server/producers_read.c \
    '/^static err_t read_some/,/^}/s/log_kept_offset(p->log)/log_start_offset(p->log)/'

append_queue=broker/server/append_queue.c
log_append=broker/log/append.c
mutant marker-during-a-write append_sim 1000 broker/server/append.c \
    '/^struct append_result append_marker/,/^}/s/partition_finish_write(p);//'
mutant overtaken-batch-reopens-its-transaction append_sim 1000 broker/server/append.c 's/b->verifies_txns/false/'
mutant first-batch-is-overtaken append_sim 1000 broker/server/append.c 's/return a \&\& !producer_state_find/return false \&\& !producer_state_find/'
mutant any-batch-counts-as-a-retry append_sim 1000 broker/replica/refusals.c \
    '/^static bool is_resent/,/^}/s/a->sequence/0/'
mutant checked-batch-overtakes append_sim 1000 $append_queue \
    '/^static void end_check/,/^}/s/schedule_advance(a->queue);/list_remove(\&a->node); list_push(a->queue->appends.next, \&a->node); &/'
mutant one-producer-twice-in-a-write append_sim 1000 $append_queue \
    's/i < q->group_n \&\& h->producer_id >= 0/false/'
mutant large-batch-fails-its-group append_sim 1000 $append_queue \
    's/exceeds_limits(q, h->size) || exceeds_limits(q, (int64_t)q->batches\[0\].n) ||//'
mutant queue-stalls-after-a-write append_sim 1000 $append_queue \
    '/^static void end_write/,/^}/s/schedule_advance(q);//'
mutant queue-stalls-after-a-cancellation append_sim 1000 $append_queue \
    '/^void append_queue_cancel/,/^}/s/schedule_advance(a->queue);//'
mutant failed-write-is-published append_sim 1000 $log_append '/^err_t log_write_end/,/^}/s/if (w->error)/if (false)/'
mutant failed-write-is-not-cut-back append_sim 1000 $log_append 's/w->is_torn = fs_truncate.*/w->is_torn = false;/'
mutant no-index-room-after-a-write append_sim 1000 $log_append '/index_keep_room/d'
mutant follower-writes-corrupt-batches append_sim 1000 $log_append 's/\.verifies_crc = true/.verifies_crc = false/'
mutant roll-during-a-write append_sim 1000 broker/log/log.c 's/!l->writing \&\& can_roll(l)/can_roll(l)/'

tier=broker/tier/tier_core.c
catalog=broker/tier/catalog.c
mutant cut-ignores-elections cut_sim 1000 broker/backup/cut.c 's/role_changes_n != m->role_changes_n/role_changes_n < m->role_changes_n/'
mutant cut-outlives-its-hold cut_sim 1000 broker/backup/cut.c 's/^    m->round = 0;/    m->done = m->done == CUT_HOLD ? CUT_STORE : m->done, m->round *= m->done == CUT_STORE;/; s/q->step != m->done + 1/q->step < CUT_HOLD/'
mutant cut-waits-for-one-reply cut_sim 1000 broker/backup/cut.c 's/if (status == CUT_OK || d->status > CUT_PENDING)/if (status == CUT_OK || broker == 1 || d->status > CUT_PENDING)/'
mutant cut-deletes-at-once cut_sim 1000 broker/backup/cut.c 's/d->stored_number == d->request.newest_number/(d->stored_oldest_number = d->oldest_number)/'
mutant tier-ignores-the-epoch tier_sim 2000 $catalog 's/s->epoch < low || s->epoch > high/s->epoch > high/'
mutant tier-object-outlives-its-epoch tier_sim 2000 $catalog 's/s \&\& \*ret_end > s->end/s/'
mutant tier-uploads-uncommitted tier_sim 2000 $tier 's/choose_lower(s.end, v->sealed_end)/choose_lower(s.end, v->lineage.end)/'
mutant tier-marks-without-agreement tier_sim 2000 $tier 's/choose_lower(v->start, v->agreed_start)/v->start/'
mutant tier-deletes-without-a-marker tier_sim 2000 $tier 's/marked = find_own_marker(c, v)/marked = v->start + 0 * find_own_marker(c, v)/'
mutant tier-deletes-for-later-leaders tier_sim 2000 $tier 's/s->writer_epoch <= v->leader_epoch \&\& !is_current_marker/!is_current_marker/'
mutant tier-ignores-kept-points tier_sim 2000 $tier 's/ || tier_is_pinned(v->pins, v->pins_n, s));/);/'
mutant tier-ignores-the-newest-point tier_sim 2000 $tier 's/s->end > v->restorable_start || //'
rare copy-ignores-kept-points broker/tier/copy_core_test broker/tier/copy_core.c 's/found.n \&\& i < v->pins_n/found.n \&\& i > v->pins_n/'
rare copy-deletes-before-the-next-point broker/tier/copy_core_test broker/tier/copy_core.c 's/(is_replaced(c, v, s) \&\& precedes_point(c, more))/is_replaced(c, v, s)/'
rare history-trusts-the-clock broker/backup/schedule_test broker/backup/schedule.c 's/later_n > 0 \&\& later_n >= wanted_n/later_n >= 0 * wanted_n/'
mutant tier-ignores-markers tier_sim 2000 $tier 's/start = find_marked_start(c, v)/start = 0 * find_marked_start(c, v)/'
mutant tier-releases-unconfirmed tier_sim 2000 $tier 's/return c->rejected.n ? local_start : find_compared_end(c, l, local_start)/return l.end + 0 * find_compared_end(c, l, local_start)/'
mutant tier-never-repairs tier_sim 2000 $tier 's/if (next <= gap || !v->may_repair)/if (next <= gap || v->may_repair)/'
mutant tier-never-lists-again tier_sim 2000 $tier 's/ || v->now_ms - c->listed_ms >= TIER_RELIST_MS//'
mutant tier-tries-one-ancestor tier_sim 16165/40000 $tier 's/attempts > (s != NULL)/attempts/'
mutant tier-guesses-a-lost-epoch tier_sim 40000 $tier 's/return start < local_start \&\& epoch >= 0/return start < local_start \&\& epoch < -1/'

copy=replicator/copy
mutant election-ignores-agents election_sim 200 controlplane/ha/member.c 's/if (seen && lineage_has_lost/if (false \&\& seen \&\& lineage_has_lost/'
mutant election-ignores-the-cluster election_sim 117/400 controlplane/ha/election.c 's/!c->head.cluster || c->head.cluster == c->cluster/true/'
mutant election-ignores-clocks election_sim 200 controlplane/ha/follower.c 's/e = fitness_check_clock(.*/e = ERR_OK;/'
mutant import-keeps-the-generation election_sim 200 controlplane/ha/journal.c 's/if (!e && may_go_back)/if (!e \&\& !may_go_back)/'
mutant database-replaced-without-a-copy election_sim 200 controlplane/ha/journal.c 's/e = verdict == LINEAGE_INCLUDED ? /e = true ? /'
mutant terms-have-no-end election_sim 200 controlplane/ha/lineage.c 's/p->sequence <= end ? /p->sequence <= end + 1000 ? /'
mutant copy-includes-aborted replicator_sim 100 replicator/state/committed.c 's/if (!w->aborting.n)/if (true)/'
mutant copy-ignores-successor replicator_sim 100 $copy/recovery.c 's/c->state.generation > c->spec->generation/false/'
mutant copy-skips-the-load replicator_sim 1000 $copy/recovery.c 's/PHASE_LOAD ? c->state.claim_offset/PHASE_LOAD ? 0/'
mutant copy-ignores-second-writer replicator_sim 3000 $copy/produce.c 's/base != c->state.next_write/false/'
# The check of the target's offsets would abort the faulty transaction, so this mutant removes that check too.
mutant copy-trusts-later-batches replicator_sim 100 $copy/produce.c \
    's/^            if (!p->must_resend)/            if (true)/; s/base < p->working.open.target_end/false/'
mutant copy-keeps-a-repeated-epoch replicator_sim 1000 $copy/transaction.c 's/^    if (is_end_repeated)/    if (false)/'
mutant copy-hides-a-loss replicator_sim 100 $copy/build.c 's/if (in->is_loss)/if (false)/'
mutant copy-has-one-transactional-id replicator_sim 100 $copy/recovery.c 's/(t->slot + 1) % TRANSACTIONAL_IDS/t->slot/'
mutant copy-keeps-a-skipped-epoch replicator_sim 205/2000 $copy/positions.c '/the skipped offsets can have/d'

wait
found=0
missed=0
for status in "$work"/*.status; do
    cat "${status%.status}.out"
    if [ "$(cat "$status")" = 0 ]; then found=$((found + 1)); else missed=$((missed + 1)); fi
done
echo "$found passed, $missed failed"
[ $missed = 0 ]
