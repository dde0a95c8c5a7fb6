/* The rights on a shared folder (RFC 4314), their letters, and the bounds of sharing. The bits are on the wire and on
 * disk. */
#pragma once

#include "proto/base/slice.h"

#define RIGHT_LOOKUP 0x001u       /* l: the folder is listed */
#define RIGHT_READ 0x002u         /* r */
#define RIGHT_SEEN 0x004u         /* s: change \Seen */
#define RIGHT_WRITE 0x008u        /* w: change other flags than \Seen and \Deleted */
#define RIGHT_INSERT 0x010u       /* i: append, and copy into it */
#define RIGHT_POST 0x020u         /* p: a Sieve script files into it */
#define RIGHT_CREATE 0x040u       /* k: make folders below it */
#define RIGHT_DELETE 0x080u       /* x: delete or rename the folder */
#define RIGHT_MARK_DELETED 0x100u /* t: change \Deleted */
#define RIGHT_EXPUNGE 0x200u      /* e */
#define RIGHT_ADMIN 0x400u        /* a: read and change the rights */
#define RIGHTS_ALL 0x7ffu

/* Without any of these a folder answers as a missing one, unless the guest has what the request needs. */
#define RIGHTS_VISIBLE (RIGHT_LOOKUP | RIGHT_READ)
/* Without any of these SELECT is READ-ONLY. */
#define RIGHTS_READ_WRITE (RIGHT_SEEN | RIGHT_WRITE | RIGHT_INSERT | RIGHT_MARK_DELETED | RIGHT_EXPUNGE)
/* MYRIGHTS needs one of these. */
#define RIGHTS_MYRIGHTS (RIGHTS_VISIBLE | RIGHT_INSERT | RIGHT_CREATE | RIGHT_DELETE | RIGHT_ADMIN)

/* In place of an account's id: all users of the owner's domain. */
#define GRANTEE_ANYONE UINT64_MAX
#define GRANTEE_ANYONE_NAME "anyone"

#define RIGHTS_GRANTEES_MAX 500 /* of one owner */
#define RIGHTS_ROWS_MAX 50000   /* pairs of folder and grantee of one owner */
#define SHARE_POINTERS_MAX 500  /* owners who share with one guest */
#define SHARE_ANYONE_DEFAULT 20 /* owners of a domain who share with anyone, unless a setting says otherwise */
#define SHARE_ANYONE_MAX 100    /* the most that it can say */

#define RIGHTS_TEXT_BYTES sizeof("lrwstipekxacd")

/* Takes the old letters too: c is k and x, and d is t and e. False: a character is no right. */
bool rights_parse(struct slice text, uint32_t *out);
/* With old_letters it adds c and d where RFC 4314, 2.1.1 asks for them. Returns out. */
const char *rights_format(uint32_t rights, bool old_letters, char out[RIGHTS_TEXT_BYTES]);
/* The bits of proto/mail/flags.h that these rights may set and clear. Keywords go with RIGHT_WRITE. */
uint64_t rights_flags(uint32_t rights);
