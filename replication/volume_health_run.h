/* What the files of a volume that deal with damage share (volume_run.h has their order). */
#pragma once

#include "replication/group/group_run.h"
#include "replication/volume_health.h"
#include "replication/volume_peers.h"

/* Between the scrub's thread and the volume's. */
struct volume_scrub_shared {
    pthread_mutex_t lock;
    bool has_work; /* atomic */
    uint64_t id;
    struct shard_id shard;
    uint32_t replica;
    struct key_rest read; /* the rows up to this key have been read */
    bool walked;          /* all have */
    bool done;
    bool differs;
    bool has_summed;   /* the sum or a count has gone on since the scrub's thread last asked */
    enum err obstacle; /* the last step's result. ERR_UNAVAILABLE: the replica does not run, or is being counted */
    /* The volume's own. */
    uint64_t summing; /* the id that group_health.scrub_at belongs to */
    struct shard_id summing_shard;
    bool has_gaps; /* damaged rows were passed over */
    uint64_t due_ms;
};

struct volume_health_state {
    struct kv_checked *store; /* NULL: the store is another kind */
    bool enabled;             /* atomic: volume_checksums_enable */
    struct list rebuilding;   /* groups */
    uint64_t repair_at_ms;    /* when the damage list is looked at next */
    uint64_t convert_at_ms;
    bool votes_saved;
    uint64_t broken_at_ms; /* no call of volume_config.broken before */
    /* Atomic. */
    uint64_t found;
    uint64_t repaired;
    uint64_t rebuilt;
    uint64_t repaired_ms;      /* the last time */
    uint64_t rollbacks;        /* calls of volume_abstain, */
    uint64_t rollbacks_healed; /* and after how many all replicas have caught up */
    struct volume_scrub_shared scrub;
};

static inline bool volume_health_is_enabled(const struct volume_health_state *h)
{
    return h->store != NULL && __atomic_load_n(&h->enabled, __ATOMIC_RELAXED);
}

/* --- volume_peers.c --- */

/* Sets from and term. A message that finds no memory is dropped. */
void volume_health_send(struct volume *v, const struct group *g, struct node_id to, struct health_message m);
/* The group's other servers, as far as they are known. */
size_t volume_other_servers(const struct group *g, struct node_id out[RAFT_SERVERS_MAX]);
/* If the copy that has just ended was refused (copy_in_is_refused), tells its source. */
bool volume_copy_is_refused(struct volume *v, const struct group *g);

/* --- volume_rebuild.c --- */

/* The replica stops at once, and is copied from that node. */
void volume_rebuild_from(struct volume *v, struct group *g, struct node_id source, uint64_t now_ms);
/* A message of any other type for a stopped replica. */
void volume_rebuild_received(struct volume *v, struct group *g, const struct repl_message *m,
                             struct repl_received *received, uint64_t now_ms);
/* A HEALTH_ROWS that answers its question for a source. */
void volume_rebuild_answered(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);
void volume_rebuild_turn(struct volume *v, uint64_t now_ms);

/* --- volume_digest.c --- */

/* True: the answer to this applied proposal is given later. */
bool volume_digest_hold(struct volume *v, struct group *g, struct proposal *p, const struct group_slot *slot,
                        uint64_t now_ms);
/* The state's rows are not those that were written. rows_digest: theirs, as far as it is known. */
void volume_digest_lost_write(struct volume *v, struct group *g, uint32_t rows_digest, uint64_t now_ms);
/* After a transaction of a group of several servers. has_held: it has added held answers. */
void volume_digest_committed(struct volume *v, struct group *g, bool has_held);
void volume_digest_tick(struct volume *v, struct group *g, uint64_t now_ms);
/* HEALTH_DIGEST_ASK, HEALTH_DIGEST, HEALTH_MAJORITY or HEALTH_LOST_WRITE, for a running group. */
void volume_digest_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);

/* --- volume_supply.c, volume_repair.c --- */

/* Answers a HEALTH_ROWS_ASK. */
void volume_supply(struct volume *v, struct group *g, const struct health_message *ask);
/* A HEALTH_ROWS or HEALTH_OFFER. */
void volume_repair_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);
void volume_repair_turn(struct volume *v, uint64_t now_ms);

/* --- volume_abstain.c --- */

/* For a running group. */
bool volume_abstain_drops(struct volume *v, struct group *g, const struct repl_message *m, uint64_t now_ms);
void volume_abstain_turn(struct volume *v, uint64_t now_ms);

/* --- volume_scrub.c, volume_health.c --- */

void volume_scrub_turn(struct volume *v, uint64_t now_ms);
/* False: the message is raft's or a copy's, for a replica that runs. */
bool volume_health_received(struct volume *v, struct group *g, const struct repl_message *m,
                            struct repl_received *received, uint64_t now_ms);
/* Between transactions. */
void volume_health_turn(struct volume *v, uint64_t now_ms);
uint64_t volume_health_wait_ms(const struct volume *v, uint64_t now_ms);
