/* Lock files, which prove that a relay is dead (deploy/docs/QUEUE.md).
 *
 * Each relay locks a file named after its id, from before its first call until it has stopped. The kernel keeps that
 * lock while the process exists, also when it is stopped, and drops it when the process ends. So whoever can lock the
 * same file in the same kernel knows that the relay sends nothing more. The file names its own inode and the kernel's
 * boot id, so a copy proves nothing, and neither does a file of another machine.
 *
 * The file also lists the deliveries for which storage has given no receipt. relay_dead.h commits them.
 *
 * A missing file costs only time: the leases then run out. All functions block on the file system. */
#pragma once

#include "proto/base/buf.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_lease.h"

#define RELAY_BOOT_ID_BYTES 40
#define RELAY_DEAD_KEPT_MS (UINT64_C(24) * 3600 * 1000) /* and until its deliveries are committed */
#define RELAY_LOCK_SLOTS 16384                          /* for deliveries; slot 0 has the file's header */

/* Recipients of a parcel that another server has taken. */
struct relay_delivered {
    uint32_t crc; /* of the rest; relay_lock.c sets it */
    uint32_t shard;
    uint64_t account, email; /* these four as in QueueRef */
    uint32_t parcel, attempt;
    uint32_t passed_dsn;
    uint32_t n_rcpts;
    uint32_t rcpts[QUEUE_PARCEL_RCPTS_MAX];
};

struct relay_dead_delivery {
    struct relay_delivered what;
    bool leased;  /* storage has confirmed that the dead relay holds the lease */
    bool single;  /* storage has refused a report with it, so it is sent by itself */
    bool settled; /* nothing is left to commit */
};

struct relay_dead {
    uint64_t id;
    uint64_t in_doubt;   /* as in QueueDeadRelay */
    bool other_boot;     /* it ran before this kernel, or still runs on the machine whose disk was copied */
    uint64_t written_ns; /* the file's last change */
    uint64_t found_ms;
    struct relay_dead_delivery *deliveries; /* without a receipt */
    size_t n_deliveries;
};

/* A directory of lock files, which processes may share. `dead` belongs to the one thread that scans. */
struct relay_lock_dir {
    int fd; /* -1: there is none, and the functions below do nothing */
    char boot_id[RELAY_BOOT_ID_BYTES];
    size_t n_dead;
    struct relay_dead dead[QUEUE_DEAD_RELAYS_MAX + 1];
};

struct relay_lock {
    int fd; /* -1: there is none */
    const struct relay_lock_dir *dir;
    uint64_t id;
    uint64_t in_doubt;
    uint32_t n_in_doubt[64]; /* messages, for each bit */
    uint64_t slots_used[RELAY_LOCK_SLOTS / 64];
};

/* Makes the directory if it is missing. ERR_IO, also if another user could write to it. Close it in any case. */
MUST_CHECK enum err relay_lock_dir_open(struct relay_lock_dir *dir, const char *path, struct buf *why);
void relay_lock_dir_close(struct relay_lock_dir *dir);
/* Adds the relays that have died to `dead`, and returns true if there are new ones. The newest QUEUE_DEAD_RELAYS_MAX
 * are kept for RELAY_DEAD_KEPT_MS, and so are their files, since this process may die before storage has acted. */
bool relay_lock_dir_scan(struct relay_lock_dir *dir, uint64_t mono_ms);

/* ERR_IO. Release it in any case. */
MUST_CHECK enum err relay_lock_take(struct relay_lock *lock, const struct relay_lock_dir *dir, uint64_t id,
                                    struct buf *why);
/* Makes the file outlast a power cut, if the disk allows. */
void relay_lock_flush(const struct relay_lock *lock);
/* The relay sends nothing more. If it leaves leases behind, the file stays for the next process to find. */
void relay_lock_release(struct relay_lock *lock, bool leases_left);
/* From before the final dot of a message for this remote account, until storage has the result. */
void relay_lock_doubt_begin(struct relay_lock *lock, uint64_t account);
void relay_lock_doubt_end(struct relay_lock *lock, uint64_t account);
/* From before a delivery's result is sent, until storage has it. Slot 0 is none: the note then takes a free one. */
void relay_lock_delivered_note(struct relay_lock *lock, struct relay_delivered what, uint32_t *io_slot);
void relay_lock_delivered_clear(struct relay_lock *lock, uint32_t slot);
