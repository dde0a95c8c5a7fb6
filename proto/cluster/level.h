/* What a cluster's nodes may write, as long as some of them run an older program.
 *
 * Every replica must apply an entry alike, so a node may only propose what all nodes know. The cluster has a level
 * (directory shard, OpClusterSet); it begins at LEVEL_FIRST and is raised by the directory's leader once every node
 * says that its program knows the next one (deploy/docs/operating/upgrading.md). Until then requests that need it are
 * refused with ERR_UNSUPPORTED. Entries carry the level that they were proposed at, so that an operation whose meaning
 * changes is still applied everywhere as it was meant: apply looks at the entry's level, never at the program's.
 *
 * A new operation, or one with a new field, names its level in its descriptor (storage/apply/context/op.h): LEVEL_NOW,
 * or LEVEL_NOW + 1 if LEVEL_NOW was released. */
#pragma once

#define LEVEL_FIRST 1
#define LEVEL_NOW 12

/* What each level brought. A descriptor names the one that its operation needs, and apply compares an entry's level
 * with the one that changed a meaning. */
#define LEVEL_CLUSTER 2          /* nodes that drain or are away, zones, settings of the cluster, pinned shards */
#define LEVEL_KEPT 2             /* expunged messages can be brought back */
#define LEVEL_MOVES 2            /* accounts move between shards */
#define LEVEL_LOGINS 3           /* credentials say whether the user is disabled, and which sessions go on */
#define LEVEL_COPIES_WAIT 3      /* copies for full mailboxes wait in storage; handoffs have the message's id */
#define LEVEL_KEYWORDS_COUNTED 3 /* 1,024 keywords a mailbox; unused ones make room */
#define LEVEL_LINE_ENDS 3        /* OpAppend.line_end_bytes counts */
#define LEVEL_RECENT_RANGE 3     /* OpRecentClaimResult has uidnext */
#define LEVEL_RENAME_ROOM 3      /* OpMailboxRename asks for no more room than it needs */
#define LEVEL_QUEUE 4            /* the queue of mail that leaves, and the settings for it in the directory */
#define LEVEL_ACCOUNTS 5         /* accounts are renamed, and brought back after their removal; default quotas */
#define LEVEL_ACME 5             /* certificates, and what is needed to get them, in the directory */
#define LEVEL_PACKED 6           /* records and bodies come compressed, and are stored so */
#define LEVEL_SUMMARIES 6        /* a mailbox keeps its UIDs, the unseen and the deleted ones as runs */
#define LEVEL_FOLDERS 6          /* 12,000 folders an account */
#define LEVEL_TEXT_INDEX 6       /* an account can do without the full-text index */
#define LEVEL_INCOMING 7         /* what a domain does with mail that fails DMARC */
#define LEVEL_RECIPIENTS 7       /* domain aliases, relayed domains, users' lists of senders */
#define LEVEL_REPORTS 7          /* counts for DMARC reports, and the sending of reports */
#define LEVEL_ABUSE 7            /* what the cluster knows of clients */
#define LEVEL_METADATA 8         /* annotations of mailboxes and accounts */
#define LEVEL_SIEVE 8            /* scripts, the outcomes of their runs, and pending deliveries */
#define LEVEL_QUOTA 9            /* a delivery, or a copy to Trash, may cross the quota; users are warned */
#define LEVEL_REPLICA_READS 9    /* any replica of the directory answers RESOLVE and SETTINGS */
#define LEVEL_SESSION_CHANGES 9  /* nodes know SESSION_CHANGES */
#define LEVEL_PURGE_IDLE 9       /* one OpPurge drops the old records of many idle accounts */
#define LEVEL_SHARES 9           /* users have rights on other users' folders, and a request may have an actor */
#define LEVEL_NAME_FORMS 9       /* a mailbox's name is also looked up in its other normal forms */
#define LEVEL_SORT 9             /* nodes know SORT_KEYS */
#define LEVEL_GROWTH 9           /* shards are added and split; a row for each shard counts its accounts */
#define LEVEL_RESTORE 9          /* a backup is restored into a running cluster */
#define LEVEL_BACKUP_TIME 9      /* the directory keeps the time of the last scheduled backup */
#define LEVEL_PREVIEW 9          /* nodes know FETCH_COL_PREVIEW */
#define LEVEL_EXTERNAL_LOGINS 9  /* other servers check passwords, and issue OAuth tokens */
#define LEVEL_PLANS 9            /* shards lie where the planner says, and not by hash */
#define LEVEL_LOCATION 9         /* nodes report their zone and host */
#define LEVEL_TENANTS 9          /* tenants own domains, have limits, and can be suspended */
#define LEVEL_APPEND 9           /* OpAppend stores several messages at once, or replaces one */
#define LEVEL_ROUTE_DKIM 9       /* a route says which of our DKIM signatures leave */
#define LEVEL_NOTIFY 9           /* an account keeps a log of what happens to its folders */
#define LEVEL_NOTICES 9       /* mail that is given up is reported to its sender, or to the account that it was for */
#define LEVEL_MASTERS 9       /* master users, and their sessions */
#define LEVEL_TOKENS 9        /* the directory keeps the API's tokens and sessions, and users' TOTP secrets */
#define LEVEL_LOGIN_NAMES 9   /* users have further names for logging in */
#define LEVEL_APP_PASSWORDS 9 /* application passwords, and users who have only those */
#define LEVEL_IMPORT_DIGEST 9 /* credentials keep a digest of the text that they were imported from */
#define LEVEL_VACATION 9      /* the directory keeps users' automatic replies */
#define LEVEL_OWN_FORWARD 9   /* OpAliasSet.forwarder counts */
#define LEVEL_PUBLIC 9        /* the directory keeps the public host name, ports and SPF terms */
#define LEVEL_CROSS_COPY 9    /* COPY and MOVE between accounts; scripts file into shares */
#define LEVEL_NAMESPACES 9    /* an account has a prefix and a separator for its folders' names */
#define LEVEL_SRS_SENDERS 9   /* the directory keeps senders that do not fit into an SRS address */
#define LEVEL_MANY_NODES 9    /* more than 16 nodes, and nodes without a replica of the directory */
#define LEVEL_CHECKSUMS 9     /* every row has a checksum, and replicas compare their states */
#define LEVEL_MIGRATION 9     /* accounts are remote or frozen, and their mail is imported */
#define LEVEL_AUDIT 9         /* audit lines are stored */
#define LEVEL_TRACE 9         /* the trace has incoming mail and refusals, and says who may see an event */
#define LEVEL_STAMPS 9        /* bundles between nodes have a head of stamps */
#define LEVEL_LOCAL_RELAYS 9  /* nodes know ReadQueueTake.local_only */
#define LEVEL_SOURCES 9       /* the directory describes old servers from which accounts move in */

#define LEVEL_HANDOFF_RECEIPTS 10 /* a handoff is applied once, however late, and follows its account */
#define LEVEL_TRACE_USERS 10      /* the trace has the From field and the users' ids, and knows what it has dropped */
#define LEVEL_REFERRERS 10        /* the directory indexes aliases by their targets, and grants by their addresses */
#define LEVEL_SUBSCRIBED_NAMES 10 /* an account with many subscriptions also has them in the order of their names */
#define LEVEL_STOPPING 10         /* nodes say whether Kubernetes stops their pod */
#define LEVEL_HANDOFF_LIST 10     /* nodes count and list the handoffs that wait */
#define LEVEL_DOMAIN_RENAME 10    /* the directory knows that a domain is being renamed */
#define LEVEL_SIZE_ESTIMATES 10   /* an imported message keeps the size that its source has estimated */
#define LEVEL_LATE_FILES 10       /* a switched account knows the Maildir files that it has got */
#define LEVEL_SOURCE_LOGINS 10    /* a source's master logs in by a name of its own form, or by a token */
#define LEVEL_DELIMITERS 10       /* the directory keeps the delimiters of addresses' details */
#define LEVEL_BRANDS 10           /* the directory keeps the brands of the cluster and of tenants */
#define LEVEL_COPY_STEPS 10       /* a COPY in steps keeps what it has shown */
#define LEVEL_TEAMS 10            /* the directory marks teams' mailboxes */
#define LEVEL_SCRIPT_COMPARE 10   /* a script is put only if no other writer has come between */
#define LEVEL_DOMAIN_MOVES 10     /* a token may be unable to change a domain's owner */
#define LEVEL_PENDING_DOMAINS 10  /* a domain is pending until DNS proves it */
#define LEVEL_SPECIAL_FOLDERS 10  /* special uses follow the usual names, and a missing special folder is made */
#define LEVEL_UNVERIFIED_EMAIL 10 /* an issuer's addresses may count although it has not verified them */
#define LEVEL_SECURE_ACCOUNT 10   /* a stolen account is secured; a suspension ends sessions for good */
#define LEVEL_LEAVERS 10          /* mailboxes are compared; a cross copy and a removal may have a condition */
#define LEVEL_RECOVERY 10         /* the directory keeps recovery addresses, and links that set a password */
#define LEVEL_DISPLAY_NAME 10     /* the directory keeps what users are called */
#define LEVEL_LAST_LOGIN 10       /* credentials have the time of the last login */
#define LEVEL_SECOND_FACTOR 10    /* recovery codes; mail programs may be restricted to application passwords */
#define LEVEL_REMOVED_NAMES 10    /* a shard indexes the removed accounts that it keeps by their names */
#define LEVEL_REMOVED_TARGETS 10  /* an alias passes over a target whose user was removed */
#define LEVEL_PRUNE 10            /* the directory knows which aliases an import has made, and users' ids in a panel */
#define LEVEL_LAST_ATTEMPT 10     /* a first lapse, or a move to another site, expires no parcel */
#define LEVEL_OUTBOX_KINDS 10     /* the outbox carries other rows than audit lines */
#define LEVEL_WEBHOOKS 10         /* the directory keeps webhooks, and changes write events for them */
#define LEVEL_HANDOFF_CHANGE 10   /* OpQueueChange also holds, releases and drops what waits in handoffs */
#define LEVEL_USAGE_RECORDS 10    /* shards count mail, and the directory has a record of each tenant's days */
#define LEVEL_FAILOVER 10         /* a standby site follows backups, is promoted, and takes late mail */
#define LEVEL_ARCHIVE 10          /* old attachments lie in a bucket */
#define LEVEL_RESTRICTED 10       /* a staged body belongs to one kind of caller; relays sign for MX frontends */

#define LEVEL_PASSED_ON 11        /* Mail that a domain's lists pass on is counted for that domain. */
#define LEVEL_PRIVATE_FORWARDS 11 /* A forward that keeps a copy reports its failures only to its owner. */

#define LEVEL_LEFT_BEHIND 11   /* A shard counts the fences that time out, and splits leave such accounts behind. */
#define LEVEL_MANY_SPLITS 11   /* A cluster can have 512 splits under way. */
#define LEVEL_LONG_ROUNDS 11   /* A shard can keep its counts of mail for up to a day. */
#define LEVEL_STREAM_CANCEL 11 /* A backup stream can cancel a file. */
#define LEVEL_STALE_ARRIVAL 11 /* A shard cancels the incomplete copy of an account that no source continues. */

#define LEVEL_OWNERSHIP 11       /* Buckets record which running cluster owns them, and backups record their history. */
#define LEVEL_ARCHIVE_DAMAGE 11  /* Lost packs count as damage, and a restore repairs their messages. */
#define LEVEL_ROLLING_BACKUPS 11 /* Backup chains continue each other, and nodes upload their own shards. */
#define LEVEL_SERVICES 11        /* The directory records the protocols that the cluster has served. */
#define LEVEL_DELIVERED_TO 11    /* Each delivered copy has its own X-Original-To and Delivered-To fields. */
#define LEVEL_EXACT_RULES 11     /* Rules can match whole addresses, in all their spellings. */
#define LEVEL_LARGE_LISTS 11     /* An alias can have 10,000 targets, and relays expand it in steps. */
#define LEVEL_LEAVER_FORWARD 11  /* A forward can be restricted to mail that is addressed to its owner. */
#define LEVEL_INVITATIONS 11     /* The directory records the state of each invitation. */
#define LEVEL_MOVED_DOMAINS 11   /* A proven domain can follow its MX records again. */
#define LEVEL_KEEP_MOVED 11      /* An owner can undelete the mail that a guest has moved to another account. */
#define LEVEL_JOURNAL 11         /* The entry that accepts a message also queues its journal copies. */
#define LEVEL_MATCHES 11         /* Storage finds messages by their whole Message-ID or sender. */
#define LEVEL_AUTOEXPUNGE 11   /* Leaders expunge old mail by rules, and mailboxes have rows for their grace periods. */
#define LEVEL_ACCESS 11        /* The directory restricts the protocols and networks of logins. */
#define LEVEL_OUTGOING_SPAM 11 /* Limits count spam and local recipients, and queued mail has a kind. */
#define LEVEL_WEBHOOK_PAUSE 11 /* A webhook pauses while its receiver is overloaded. */
#define LEVEL_TENANT_HOLD 11   /* A tenant's mail can be held, and held mail shows its subject and client address. */

#define LEVEL_PROTOCOL_EXCEPTIONS 12 /* A user's restrictions can leave some protocols to the domain's rule. */
#define LEVEL_JOURNAL_EVENTS 12      /* The trace marks the events of journal copies. */
#define LEVEL_SIGNED_JOURNAL 12      /* A relay signs the journal copy of a reply that an MX frontend has queued. */

#define LEVEL_KEPT_COPIES 12    /* ReadKept goes backwards and counts references, and undelete subscribes to folders. */
#define LEVEL_TRACE_FORWARDS 12 /* The trace records whose forward has passed a message on. */

#define LEVEL_UIDVALIDITY_FLOOR 12 /* An account's UIDVALIDITY values exceed those of its address's earlier users. */

#define LEVEL_ATOMIC_COPY 12     /* A COPY in several steps shows its messages only when the last step commits. */
#define LEVEL_KEPT_LIMIT 12      /* Each account has a limit for the expunged mail that it keeps. */
#define LEVEL_REMOVED_MAIL 12    /* Only administrators can restore mail that an administrator has removed. */
#define LEVEL_FORGERIES 12       /* Mail that fails DMARC is filed into Junk by default, and is never authenticated. */
#define LEVEL_SPAM_RETRIES 12    /* A refused message counts as spam once, however often its user retries it. */
#define LEVEL_OWN_BLOCKS 12      /* A block of the server's own address does not count as a user's failure. */
#define LEVEL_REMOVED_SENDERS 12 /* The outgoing mail of a removed user stays in the queue. */
#define LEVEL_EXPLICIT_MOVES 12  /* A domain changes its tenant only if the request asks for that. */
#define LEVEL_HELD_FORWARDS 12   /* A tenant's hold also stops the mail that its aliases and users pass on. */
#define LEVEL_QUOTED_RULES 12    /* A rule matches a display name with and without quotes. */
#define LEVEL_INHERITED_ONCE 12  /* Queued mail that two sites deliver after a failover reaches a mailbox once. */
#define LEVEL_TOKEN_CREATORS 12  /* A token has no more access than the person who created it. */
#define LEVEL_SUSPENSIONS 12  /* A mailbox's forward, scripts and shares can be suspended until they are confirmed. */
#define LEVEL_ENDED_GRANTS 12 /* Memberships and rights to send end with their address, and a restore returns them. */
#define LEVEL_OUTGOING_POLICY 12 /* Holds and restrictions apply to every path by which a user's mail leaves. */
#define LEVEL_PHRASES 12         /* The reasons for holds, refusals and failed webhooks are stored with their codes. */
