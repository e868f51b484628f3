/* append - the state that the files of append_sim share (tests/sim/README.md).
 *
 *   append_sim.c      the partition's life: roles, maintenance, crashes
 *   append_broker.c   replaces the threads, the clocks and the rest of the broker at link time
 *   append_clients.c  producers, transaction markers and the responses that a follower receives
 *   append_check.c    reads the log and checks the invariants
 *
 * The replaced functions have no context argument, so there is one global world. */
#ifndef KLAMM_TESTS_SIM_APPEND_H
#define KLAMM_TESTS_SIM_APPEND_H

#include "broker/log/log_write.h"
#include "broker/replica/leader.h"
#include "broker/server/append_queue.h"
#include "broker/server/broker.h"
#include "tests/lib/fault_fs.h"
#include "tests/sim/sim.h"

enum {
    ATTEMPTS_MAX = 1024,
    PRODUCERS = 6,
    FIRST_TRANSACTIONAL = 3, /* producers with a lower ID are only idempotent */
    NO_PRODUCER = -1,
};

enum attempt_source { SOURCE_CLIENT, SOURCE_BROKER, SOURCE_MARKER, SOURCE_LEADER };
enum attempt_defect { DEFECT_NONE, DEFECT_CHECKSUM, DEFECT_LENGTH, DEFECT_NO_KEY };

enum attempt_state {
    ATTEMPT_SENT,
    ATTEMPT_ADMITTED,
    ATTEMPT_ACKNOWLEDGED,
    ATTEMPT_DUPLICATE,
    ATTEMPT_REFUSED,
    ATTEMPT_CANCELLED, /* before its write began */
    ATTEMPT_ABANDONED, /* cancelled during its write */
    ATTEMPT_IN_DOUBT,  /* its write failed and broke the log, so recovery may find it */
};

/* One transmission of a batch. Its index is in the key of each record, or is a marker's coordinator epoch. */
struct attempt {
    struct append_client client;
    enum attempt_source source;
    enum attempt_defect defect;
    enum attempt_state state;
    int producer;
    int16_t epoch;
    int32_t sequence, count;
    uint64_t ticket;
    int64_t size;        /* after its check */
    int64_t base_offset; /* as acknowledged */
    int32_t leader_epoch;
    int64_t faults_before; /* append_world.faults when it was admitted */
    bool was_logged;
    bool is_first; /* the partition had no state for its producer when it was admitted */
};

/* A batch that has been read from the log. */
struct logged_batch {
    struct head head;
    int attempt;
};

/* What the log says about a producer. Offsets and the sequence are -1 if there is none. */
struct logged_producer {
    int16_t epoch;
    int32_t last_sequence;
    int64_t last_data_offset, last_offset, txn_first_offset;
    int last_marker; /* its attempt */
};

struct sending_producer {
    int16_t epoch;
    int32_t next_sequence;
    bool has_failed;
    uintptr_t connection;
};

struct append_totals {
    int64_t acknowledged, duplicates, refused, abandoned, recovered;
    int64_t writes, forced_writes, follower_writes, faults, crashes, truncations, late_starts;
};

struct append_world {
    struct sim s;
    struct fault_fs files;
    int fault_rate;   /* per mille of the steps that may write */
    int64_t faults;   /* that have occurred */
    bool is_full;     /* log_open.no_space */
    bool is_roll_late;
    bool is_stopping; /* inside append_queue_stop */
    bool is_recovering;

    struct broker broker;
    struct topic topic;
    struct partition p;
    struct leader leader;
    struct leader_replica replicas[2];
    struct log_flush *flush;
    int64_t announced_end;
    struct list jobs; /* submitted and not yet reported */
    int jobs_n;

    struct sending_producer senders[PRODUCERS];
    struct attempt attempts[ATTEMPTS_MAX];
    int attempts_n;
    int unanswered_n;
    size_t value_bytes_max, inline_bytes;

    struct logged_batch logged[ATTEMPTS_MAX];
    int logged_n;
    struct logged_producer producers[PRODUCERS];
    int last_client_attempt;
    int unread_n; /* acknowledged, and not yet read from the log */
    int duplicates[ATTEMPTS_MAX], duplicates_n; /* attempts that have not been compared with the log yet */
};

extern struct append_world world;
extern struct append_totals append_totals;

#define CHECK(condition, ...) SIM_CHECK(&world.s, condition, __VA_ARGS__)
#define TRACE(...) SIM_TRACE(&world.s, __VA_ARGS__)

static inline bool draw_chance(int per_mille)
{
    return sim_chance(&world.s, per_mille);
}

static inline int draw_between(int64_t low, int64_t high)
{
    return (int)sim_between(&world.s, low, high);
}

/* append_broker.c */
/* Starts, runs or reports one of the submitted jobs, if there is any. */
void advance_job(void);
void init_files(void);
/* May make one of the next file operations fail, or all from that one on, until disarm_fault. */
void arm_fault(void);
void disarm_fault(void);

/* append_clients.c */
void send_batch(void);
void send_burst(void);
void append_own_batch(void);
void send_marker(void);
void cancel_some_client(void);
void cancel_all_clients(void);
void receive_from_leader(void);

/* append_check.c */
int64_t get_logged_end(void);
/* Forgets the batches from logged[n] on. */
void cut_logged(int n);
/* Reads what the log has gained, and checks it and the producer state. */
void check_log(void);
/* Reads at `offset` and compares the result with what was read before. Returns the next offset. */
int64_t check_read(int64_t offset, size_t max_bytes);
void check_whole_log(void);
/* For a first batch that has been acknowledged. */
void check_first_batch(const struct attempt *a);

#endif
