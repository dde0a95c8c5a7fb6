/* What a survey has found. A node that starts by itself decides by this alone (deploy/program/join/plan.h). */
#pragma once

#include "proto/base/id.h"

#define JOIN_ASKED_MAX 64
#define JOIN_NOBODY SIZE_MAX /* in place of an answer's index */

enum join_disk {
    JOIN_DISK_EMPTY,
    JOIN_DISK_UNFINISHED, /* a store without an identity: a restore runs, or was interrupted */
    JOIN_DISK_MEMBER,
};

enum join_state {
    JOIN_SILENT, /* no answer, or one that is not understood */
    JOIN_EMPTY,  /* the only one that means "I have no cluster" */
    JOIN_JOINING,
    JOIN_RESTORING,
    JOIN_FOREIGN, /* it has a cluster's data, and does not serve it */
    JOIN_MEMBER,
};

struct join_answer {
    bool listed; /* the address is that of a seed or a pod */
    enum join_state state;
    /* Of a node that is no member: */
    bool named;      /* the answer is from the node that was asked */
    bool first;      /* it would be the one to found */
    struct u128 run; /* changes when its process or its data directory does */
    /* Of a member or a foreign node: */
    struct u128 cluster;
    struct node_id node;
    /* From a member's map: */
    bool led;              /* it knows the directory's leader, and the node table has that node */
    bool leads;            /* it leads the directory */
    uint32_t up;           /* members that it reaches, itself included */
    bool removed;          /* the asking node's id has left the table */
    struct node_id holder; /* has the asking node's peer address; 0: no node has */
    bool holder_down;
    bool holder_here; /* its RPC address is the asking node's, too */
};

enum join_pods {
    JOIN_PODS_UNUSED,    /* there is no StatefulSet */
    JOIN_PODS_NOT_ASKED, /* join_wants_pods was false */
    JOIN_PODS_UNKNOWN,   /* Kubernetes did not answer */
    JOIN_PODS_KNOWN,     /* all of them are among the answers */
};

struct join_survey {
    enum join_disk disk;
    struct u128 cluster; /* of JOIN_DISK_MEMBER */
    struct node_id node;
    bool first;   /* this is pod 0, or without a StatefulSet the first seed */
    bool leaving; /* this pod is scaled away */
    enum join_pods pods;
    uint64_t listened_ms; /* for how long this node has answered surveys */
    size_t n;
    struct join_answer answers[JOIN_ASKED_MAX]; /* the first is from this node's own address */
};
