/* What the connections of one user, and those of one tenant, hold of a loop's part of the budget (conn_budget.c).
 * Each loop counts by itself, so no thread waits for another. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/hmap.h"
#include "proto/base/list.h"

struct conn;

enum conn_share_kind { CONN_SHARE_USER, CONN_SHARE_TENANT, CONN_SHARE_KINDS };

/* It exists while connections count in it, or it is in `exhausted`. */
struct conn_share {
    struct hmap_node node; /* its hash is the user's or the tenant's id */
    enum conn_share_kind kind;
    uint32_t connections;
    uint64_t bytes;
    uint64_t max_bytes;
    struct list waiting;   /* reservations */
    struct list exhausted; /* in that list of the loop, while reservations wait or it is exceeded */
};

struct conn_shares {
    struct hmap of[CONN_SHARE_KINDS];
    struct list exhausted;
};

void conn_shares_init(struct conn_shares *all);
/* No connection counts in them any more. */
void conn_shares_fini(struct conn_shares *all);

/* Before c->budget_bytes becomes `bytes`. Without memory for a share, the connection only counts in the budget. */
void conn_shares_charge(struct conn *c, size_t bytes);
/* NULL: the connection has no such owner, or that holds nothing. */
struct conn_share *conn_share_find(const struct conn *c, enum conn_share_kind kind);
/* Whether the connection may hold so many bytes, in place of what it holds. */
bool conn_share_has_room(const struct conn_share *s, const struct conn *c, size_t bytes);
/* One connection alone exceeds no share. */
bool conn_share_is_exceeded(const struct conn_share *s);
/* Puts a reservation in the share's line. */
void conn_share_await(struct conn_shares *all, struct conn_share *s, struct list *reservation);
/* Takes it out of `exhausted` if it has no reason to be there, which may free it. */
void conn_share_settle(struct conn_shares *all, struct conn_share *s);
