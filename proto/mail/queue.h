/* Constants of the queue, shared by frontends and storage beside its messages (proto/schema/queue.proto). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/slice.h"

/* QueueRcpt.notify and Recipient.notify (RFC 3461, 4.1). Without any bit, failures and delays are told. */
#define QUEUE_NOTIFY_NEVER 1u
#define QUEUE_NOTIFY_SUCCESS 2u
#define QUEUE_NOTIFY_FAILURE 4u
#define QUEUE_NOTIFY_DELAY 8u

/* A NOTIFY that asks for the same, except for a notice of success. */
static inline uint32_t queue_notify_without_success(uint32_t notify)
{
    if (notify == QUEUE_NOTIFY_SUCCESS) {
        return QUEUE_NOTIFY_NEVER;
    }
    return notify & ~QUEUE_NOTIFY_SUCCESS;
}

/* QueueMessage.flags */
#define QUEUE_FLAG_8BIT (1u << 0)         /* the content has octets above 127 */
#define QUEUE_FLAG_UTF8 (1u << 1)         /* SMTPUTF8 was given, and the sender or the header needs it */
#define QUEUE_FLAG_RET_FULL (1u << 2)     /* RET=FULL */
#define QUEUE_FLAG_RET_HEADERS (1u << 3)  /* RET=HDRS */
#define QUEUE_FLAG_NO_DSN (1u << 4)       /* the sender is null or not proven, and is told nothing */
#define QUEUE_FLAG_FORWARDED (1u << 5)    /* it came from outside; no limit counts it */
#define QUEUE_FLAG_TLS_OPTIONAL (1u << 6) /* "TLS-Required: No" (RFC 8689, 3) */
#define QUEUE_FLAG_BY_RETURN (1u << 7)    /* DELIVERBY's mode is R, not N (RFC 2852) */
#define QUEUE_FLAG_BY_TRACE (1u << 8)     /* DELIVERBY's T */
#define QUEUE_FLAG_OWNER_TOLD (1u << 9)   /* a redirect's DSN goes to the script's owner, and no script runs on it */
#define QUEUE_FLAG_EXPENDABLE (1u << 10)  /* spam or a notice: only a NOTIFY that asks for it tells of its failure */
#define QUEUE_FLAG_REDIRECTED (1u << 11)  /* the originator's script passes on what somebody else has written */
#define QUEUE_FLAG_PENDING (1u << 12)     /* its From is in a pending domain: UNVERIFIED to other customers' users */
#define QUEUE_FLAG_STORED (1u << 13)      /* with LOCAL: it comes from a mailbox, and its owner may have written it */
#define QUEUE_FLAG_UNVERIFIED (1u << 14)  /* with LOCAL: its From is not proven, and DMARC checks it at its delivery */
#define QUEUE_FLAG_KEEP (1u << 15)        /* it stays in the queue when it is refused, since nobody would be told */
#define QUEUE_FLAG_REQUIRETLS (1u << 16)
#define QUEUE_FLAG_DSN_LEAVES (1u << 17) /* the sender is proven and not ours: DSNs are sent to its server */
#define QUEUE_FLAG_LOCAL (1u << 18)      /* each parcel has one recipient, a user of ours: a relay stores it there */
#define QUEUE_FLAG_FOR_OWNER (1u << 19)  /* only in ReadQueueTake.known_flags: the relay obeys QueueParcel.for_owner */
#define QUEUE_FLAG_REMOTE (1u << 20)     /* it came for a remote or frozen account, and begins with its Return-Path */
#define QUEUE_FLAG_MX (1u << 21)         /* an MX frontend has accepted it, or the mail that this DSN is about */
#define QUEUE_FLAG_LIST (1u << 22)       /* With LOCAL: each recipient is a large list, which a relay expands. */
#define QUEUE_FLAG_JOURNAL (1u << 23)    /* The message is a copy for a journal (QueueMessage.journal). */
#define QUEUE_FLAG_WARNING (1u << 24)    /* it has no content: its notice asks for a warning to its account */
/* A relay that does not know one of these bits gets no mail that has it. */
#define QUEUE_FLAGS_MUST 0xffff0000u

#define QUEUE_MILTER_HOLD_REASON "a milter has quarantined the message or refused its recipient"

#define QUEUE_PARCEL_RCPTS_MAX 50
#define QUEUE_PARCEL_BYTES_MAX 2400 /* of a parcel's addresses and ORCPTs, with 12 more for each recipient */
#define QUEUE_SEND_PARCELS_MAX 1000 /* of one OpSend */
#define QUEUE_PREFIX_BYTES_MAX 8192
#define QUEUE_REPLY_BYTES_MAX 500    /* of QueueReply.text, and of a reason */
#define QUEUE_CHANGE_HANDOFFS_MAX 16 /* of one OpQueueChange */
#define QUEUE_BATCH_MAX 256          /* parcels of one OpQueueBegin, OpQueueReport or answer to ReadQueueTake */
#define QUEUE_SMALL_BODY_BYTES 16384 /* bodies up to this size come with their parcel */
#define QUEUE_SITE_CREDIT 8          /* parcels that a relay takes of a site that it does not name */

#define JOURNAL_COPIES_MAX 200 /* One request has at most this many journal copies. */
/* The limit for the prefix of a journal copy, which lists the envelope's recipients. */
#define JOURNAL_PREFIX_BYTES_MAX (48u * 1024)

#define LIST_STEP_MEMBERS_MAX 500                /* One step of a list's expansion serves at most this many members. */
#define LIST_ANSWER_BYTES_MAX (4u * 1024 * 1024) /* The size limit of the whole answer to ReadListMembers. */

/* The status of a reply that gives the reason of a hold. */
#define QUEUE_STATUS_HELD "4.7.0"

/* Notices are queued under this site. */
#define QUEUE_SITE_NOTICES 1
/* Parcels of a message with QUEUE_FLAG_LOCAL are queued under the site that has this name, which is no domain. */
#define QUEUE_SITE_LOCAL_NAME "local delivery"
/* Mail for remote and frozen accounts is queued under this site, and stays there when its account becomes local. */
#define QUEUE_SITE_REMOTE_NAME "remote accounts"
/* The header field in QueueMessage.prefix by which such a message is recognised at the source. */
#define QUEUE_DELIVERY_ID_FIELD "Pillarbox-Delivery-Id"
/* Parcels that have failed, with nobody to tell of it, are held under this site. */
#define QUEUE_SITE_UNDELIVERABLE_NAME "undeliverable mail"

/* When mail for a remote or frozen account is due while it waits for its turn, or for the end of a lasting freeze. */
#define QUEUE_DUE_NEVER UINT64_MAX

/* Leases of such mail are no longer than this, since a switch has to outwait that of a relay that has died. */
#define QUEUE_REMOTE_LEASE_MS_MAX 60000

/* A notice up to this size is stored in a full mailbox too (Recipient.notice). */
#define QUEUE_SHORT_NOTICE_BYTES_MAX (16u * 1024)

/* The site of a name: of a domain whose servers are not known yet, or of the servers. Above QUEUE_SITE_NOTICES. */
uint64_t queue_site_of(struct slice name);
/* Returns the value of ListStep.members for an address at another server. Its domain must be in A-labels. */
uint64_t queue_member_of(const char *address);
bool queue_site_is_remote_accounts(uint64_t site);
/* Notices and mail for our own users: what a relay takes that sends nothing to other servers. */
bool queue_site_is_local(uint64_t site);
/* The relay that sends a site's mail; 0 when there is none. A relay that comes or goes changes only its own share. */
uint64_t queue_site_owner(uint64_t site, const uint64_t *relays, size_t n_relays);
