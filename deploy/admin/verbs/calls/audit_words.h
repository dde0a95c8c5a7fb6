/* The words that a verb has described (audit.h), until they travel with a request. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "frontend/backend/backend.h"
#include "proto/schema/audit.pb-c.h"

#define VERB_AUDIT_CHANGES_MAX 1000

/* What a verb has said of a line's owner. Both may be NULL. */
struct verb_audit_owner {
    const char *tenant;
    const char *name; /* a domain, or an address */
};

struct verb_audit {
    Pb__Audit words;
    Pb__AuditChange *changes[VERB_AUDIT_CHANGES_MAX];
    struct verb_audit_owner owners[VERB_AUDIT_CHANGES_MAX];
    struct arena arena; /* of the changes; the command's own is reset between pages */
    enum err failed;    /* a change could not be noted */
    unsigned retry;     /* the method that was refused and may be tried again with these changes; 0: none */
    bool with_read;     /* the next call carries the words although it is a read */
    bool asking;        /* the directory is asked whose a change is */
    bool unstored;      /* the cluster has no FEATURE_AUDIT */
    void (*describe)(void *user, const struct backend_request *req);
    void *describe_user;
};

void verb_audit_forget(struct verb_audit *a);
/* Appends what stands in front of a request's message. */
MUST_CHECK enum err verb_audit_pack(struct verb_audit *a, const struct backend_request *req, struct buf *out);
/* True: a read has carried out the changes, and has made no entry that could store their lines. The words then stay
 * for a write. */
bool verb_audit_answered(struct verb_audit *a, enum method method, enum err status);
