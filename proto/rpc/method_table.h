/* The RPC methods. Each has one row: X(NAME, name, number, request, reply, callers, feature, traits).
 *
 * - number: It is on the wire and, for a write, in one byte of each log entry. Never renumber a method. Writes have
 *   numbers up to 127, and from 226 to 255. Reads have the numbers from 128 to 225, and from 256 on.
 * - reply: For a write it is NONE, or RESULT(name, message) with the name that protobuf-c derives from the message.
 * - callers: The values of enum method_caller, without their prefix. Operators and nodes may call every method.
 * - feature: What every request needs of the cluster (frontend/backend/features.h), without its prefix. It is NONE for
 *   a method that only nodes call.
 * - traits: The values of enum method_trait, without their prefix, or 0.
 *
 * Storage implements each method in a file of its own: storage/apply/op/<name>.c for a write, and
 * storage/method/read/<name>.c for a read. Callers use the typed functions of method_call.h. */
#pragma once

#define METHOD_WRITE_LIST(X)                                                                                           \
    X(DOMAIN_SET, domain_set, 1, OpDomainSet, NONE, API, NONE, KEEPS_TABLES)                                           \
    X(DIR_ACCOUNT_ADD, dir_account_add, 2, OpDirAccountAdd, RESULT(dir_account_add, OpDirAccountAddResult), API, NONE, \
      MINOR | KEEPS_TABLES)                                                                                            \
    X(DIR_ACCOUNT_REMOVE, dir_account_remove, 3, OpDirAccountRemove, NONE, API, NONE, KEEPS_TABLES)                    \
    X(ALIAS_SET, alias_set, 4, OpAliasSet, NONE, API, NONE, KEEPS_TABLES)                                              \
    X(DIR_ACCOUNT_ADD_MANY, dir_account_add_many, 5, OpDirAccountAddMany,                                              \
      RESULT(dir_account_add_many, OpDirAccountAddManyResult), API, NONE, MINOR | KEEPS_TABLES)                        \
    X(NODE_SET, node_set, 6, OpNodeSet, RESULT(node_set, OpNodeSetResult), OPERATOR, NONE, DURING_RESTORE)             \
    X(NODE_CLAIM, node_claim, 7, OpNodeClaim, RESULT(node_claim, OpNodeClaimResult), OPERATOR, NONE, DURING_RESTORE)   \
    X(CLUSTER_SET, cluster_set, 8, OpClusterSet, NONE, OPERATOR, CLUSTER, DURING_RESTORE)                              \
    X(SHARD_SET, shard_set, 9, OpShardSet, NONE, OPERATOR, CLUSTER, DURING_RESTORE)                                    \
    X(DIR_ACCOUNT_MOVE, dir_account_move, 10, OpDirAccountMove, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)    \
    X(SETTING_SET, setting_set, 11, OpSettingSet, NONE, FRONTEND_SOME | API | MX | RELAY, QUEUE, KEEPS_TABLES)         \
    X(SEND_COUNT, send_count, 12, OpSendCount, RESULT(send_count, OpSendCountResult), FRONTEND | API | RELAY, QUEUE,   \
      KEEPS_TABLES | KEEPS_ANSWERS)                                                                                    \
    X(TLS_COUNT, tls_count, 13, OpTlsCount, NONE, FRONTEND | RELAY, QUEUE, KEEPS_TABLES | KEEPS_ANSWERS)               \
    X(DIR_ACCOUNT_RENAME, dir_account_rename, 14, OpDirAccountRename, NONE, API, ACCOUNTS, KEEPS_TABLES)               \
    X(DIR_ACCOUNT_RESTORE, dir_account_restore, 15, OpDirAccountRestore, NONE, API, ACCOUNTS, KEEPS_TABLES)            \
    X(ACCOUNT_CREATE, account_create, 16, OpAccountCreate, NONE, API, NONE, 0)                                         \
    X(ACCOUNT_CREATE_MANY, account_create_many, 17, OpAccountCreateMany, NONE, API, NONE, 0)                           \
    X(ACCOUNT_REMOVE, account_remove, 18, OpAccountRemove, NONE, API, NONE, EXPUNGES)                                  \
    X(CREDENTIALS_SET, credentials_set, 19, OpCredentialsSet, NONE, FRONTEND | API, NONE, 0)                           \
    X(QUOTA_SET, quota_set, 20, OpQuotaSet, NONE, API, NONE, 0)                                                        \
    X(ACCOUNT_DISABLE, account_disable, 21, OpAccountDisable, NONE, API, LOGINS, 0)                                    \
    X(ACCOUNT_RENAME, account_rename, 22, OpAccountRename, NONE, API, ACCOUNTS, 0)                                     \
    X(ACCOUNT_RESTORE, account_restore, 23, OpAccountRestore, NONE, API, ACCOUNTS, 0)                                  \
    X(INDEX_SET, index_set, 24, OpIndexSet, NONE, API, TEXT_INDEX, 0)                                                  \
    X(SCRIPT_PUT, script_put, 25, OpScriptPut, RESULT(script_put, OpScriptPutResult), FRONTEND | API, SIEVE, 0)        \
    X(SCRIPT_ACTIVATE, script_activate, 26, OpScriptActivate, NONE, FRONTEND | API, SIEVE, 0)                          \
    X(SCRIPT_RENAME, script_rename, 27, OpScriptRename, NONE, FRONTEND | API, SIEVE, 0)                                \
    X(SCRIPT_DELETE, script_delete, 28, OpScriptDelete, NONE, FRONTEND | API, SIEVE, 0)                                \
    X(QUOTA_WARN, quota_warn, 29, OpQuotaWarn, NONE, FRONTEND | MX, QUOTA, 0)                                          \
    X(PLACEMENT_SET, placement_set, 30, OpPlacementSet, NONE, OPERATOR, PLANS, DURING_RESTORE)                         \
    X(SPAM_COUNT, spam_count, 31, OpSpamCount, RESULT(spam_count, OpSpamCountResult), FRONTEND, OUTGOING_SPAM, 0)      \
    X(GRACE_SET, grace_set, 47, OpGraceSet, NONE, OPERATOR, NONE, 0)                                                   \
    X(MAILBOX_CREATE, mailbox_create, 32, OpMailboxCreate, RESULT(mailbox_create, OpMailboxCreateResult),              \
      FRONTEND | API | MX | RELAY, NONE, 0)                                                                            \
    X(MAILBOX_DELETE, mailbox_delete, 33, OpMailboxDelete, NONE, FRONTEND, NONE, BULK | EXPUNGES)                      \
    X(MAILBOX_RENAME, mailbox_rename, 34, OpMailboxRename, NONE, FRONTEND | API, NONE, 0)                              \
    X(MAILBOX_SUBSCRIBE, mailbox_subscribe, 35, OpMailboxSubscribe, NONE, FRONTEND | API, NONE, MINOR)                 \
    X(RECENT_CLAIM, recent_claim, 36, OpRecentClaim, RESULT(recent_claim, OpRecentClaimResult), FRONTEND, NONE, 0)     \
    X(METADATA_SET, metadata_set, 37, OpMetadataSet, NONE, FRONTEND | API_SOME, METADATA, 0)                           \
    X(RIGHTS_SET, rights_set, 38, OpRightsSet, RESULT(rights_set, OpRightsSetResult), FRONTEND | API, SHARES, 0)       \
    X(SHARE_POINTER_SET, share_pointer_set, 39, OpSharePointerSet, RESULT(share_pointer_set, OpSharePointerSetResult), \
      FRONTEND | API, SHARES, 0)                                                                                       \
    X(REMOTE_SET, remote_set, 40, OpRemoteSet, RESULT(remote_set, OpRemoteSetResult), API, MIGRATION, 0)               \
    X(IMPORT_FOLDER, import_folder, 41, OpImportFolder, RESULT(import_folder, OpImportFolderResult), OPERATOR,         \
      MIGRATION, MINOR | EXPUNGES)                                                                                     \
    X(IMPORT_MESSAGE, import_message, 42, OpImportMessage, RESULT(import_message, OpImportMessageResult), OPERATOR,    \
      MIGRATION, MINOR | NEW_MAIL)                                                                                     \
    X(IMPORT_CHANGE, import_change, 43, OpImportChange, RESULT(import_change, OpImportChangeResult), OPERATOR,         \
      MIGRATION, MINOR)                                                                                                \
    X(NAMESPACE_SET, namespace_set, 44, OpNamespaceSet, NONE, API, NAMESPACES, 0)                                      \
    X(APP_PASSWORD_SET, app_password_set, 45, OpAppPasswordSet, NONE, API, APP_PASSWORDS, 0)                           \
    X(IMPORT_FILES, import_files, 46, OpImportFiles, NONE, OPERATOR, LATE_FILES, MINOR)                                \
    X(DELIVER, deliver, 48, OpDeliver, RESULT(deliver, OpDeliverResult), FRONTEND | MX | RELAY, NONE,                  \
      NEW_MAIL | MESSAGES_ONLY | HANDS_OFF)                                                                            \
    X(APPEND, append, 49, OpAppend, RESULT(append, OpAppendResult), FRONTEND, NONE,                                    \
      MINOR | NEW_MAIL | EXPUNGES | MESSAGES_ONLY | PACED)                                                             \
    X(STORE, store, 50, OpStore, RESULT(store, OpStoreResult), FRONTEND, NONE, BULK | MESSAGES_ONLY | PACED)           \
    X(EXPUNGE, expunge, 51, OpExpunge, RESULT(expunge, OpExpungeResult), FRONTEND | API, NONE,                         \
      BULK | EXPUNGES | MESSAGES_ONLY | PACED)                                                                         \
    X(COPY, copy, 52, OpCopy, RESULT(copy, OpCopyResult), FRONTEND, NONE, BULK | MESSAGES_ONLY | PACED)                \
    X(MOVE, move, 53, OpMove, RESULT(copy, OpCopyResult), FRONTEND, NONE, BULK | PACED)                                \
    X(HANDOFF_DONE, handoff_done, 54, OpHandoffDone, NONE, OPERATOR, NONE, 0)                                          \
    X(HANDOFF_RELEASE, handoff_release, 55, OpHandoffRelease, NONE, OPERATOR, NONE, 0)                                 \
    X(TENANT_SET, tenant_set, 56, OpTenantSet, NONE, API, TENANTS, KEEPS_TABLES)                                       \
    X(QUOTA_RESERVE, quota_reserve, 57, OpQuotaReserve, NONE, API, TENANTS, KEEPS_TABLES)                              \
    X(SCOPE_REVOKE, scope_revoke, 58, OpScopeRevoke, RESULT(scope_revoke, OpScopeRevokeResult), API, TENANTS,          \
      KEEPS_TABLES)                                                                                                    \
    X(DOMAIN_RENAME_SET, domain_rename_set, 59, OpDomainRenameSet, NONE, API, DOMAIN_RENAME, KEEPS_TABLES)             \
    X(DOMAIN_PROVE, domain_prove, 61, OpDomainProve, RESULT(domain_prove, OpDomainProveResult), API, PENDING_DOMAINS,  \
      KEEPS_TABLES)                                                                                                    \
    X(STAGE_BEGIN, stage_begin, 64, OpStageBegin, RESULT(stage_begin, OpStageBeginResult), FRONTEND | MX | RELAY,      \
      NONE, MINOR)                                                                                                     \
    X(STAGE_CHUNK, stage_chunk, 65, OpStageChunk, NONE, FRONTEND | MX | RELAY, NONE, MINOR | NEW_MAIL | NO_PREFIX)     \
    X(STAGE_ABORT, stage_abort, 66, OpStageAbort, NONE, FRONTEND | MX | RELAY, NONE, 0)                                \
    X(PURGE, purge, 67, OpPurge, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS | BULK | EXPUNGES)                 \
    X(SUMMARIZE, summarize, 68, OpSummarize, NONE, OPERATOR, NONE, 0)                                                  \
    X(ACCOUNT_FORWARD, account_forward, 69, OpAccountForward, NONE, OPERATOR, NONE, 0)                                 \
    X(ALIAS_STAGE, alias_stage, 71, OpAliasStage, RESULT(alias_stage, OpAliasStageResult), API, LARGE_LISTS,           \
      KEEPS_TABLES)                                                                                                    \
    X(REFERRERS_INDEX, referrers_index, 70, OpReferrersIndex, NONE, OPERATOR, NONE, 0)                                 \
    X(CROSS_COPY_OPEN, cross_copy_open, 72, OpCrossCopyOpen, NONE, FRONTEND | API, CROSS_COPY, 0)                      \
    X(CROSS_COPY_ADD, cross_copy_add, 73, OpCrossCopyAdd, RESULT(cross_copy_end, OpCrossCopyEndResult), OPERATOR,      \
      NONE, 0)                                                                                                         \
    X(CROSS_COPY_END, cross_copy_end, 74, OpCrossCopyEnd, RESULT(cross_copy_end, OpCrossCopyEndResult),                \
      FRONTEND | API_SOME, CROSS_COPY, 0)                                                                              \
    X(CROSS_COPY_START, cross_copy_start, 75, OpCrossCopyStart, NONE, FRONTEND | API_SOME, CROSS_COPY, 0)              \
    X(CROSS_COPY_FINISH, cross_copy_finish, 76, OpCrossCopyFinish, RESULT(cross_copy_end, OpCrossCopyEndResult),       \
      OPERATOR, NONE, EXPUNGES)                                                                                        \
    X(COPY_END, copy_end, 77, OpCopyEnd, RESULT(copy, OpCopyResult), FRONTEND, ATOMIC_COPY, BULK)                      \
    X(UNDELETE, undelete, 80, OpUndelete, RESULT(undelete, OpUndeleteResult), API, KEPT, 0)                            \
    X(KEPT_DROP, kept_drop, 81, OpKeptDrop, NONE, OPERATOR, NONE, 0)                                                   \
    X(LAST_LOGIN_SET, last_login_set, 82, OpLastLoginSet, NONE, FRONTEND | API, LAST_LOGIN, 0)                         \
    X(APP_PASSWORDS_ONLY, app_passwords_only, 83, OpAppPasswordsOnly, NONE, API, SECOND_FACTOR, 0)                     \
    X(ARCHIVE_PACK, archive_pack, 84, OpArchivePack, NONE, OPERATOR, ARCHIVE, 0)                                       \
    X(ARCHIVE_EMAIL, archive_email, 85, OpArchiveEmail, NONE, OPERATOR, ARCHIVE, 0)                                    \
    X(ARCHIVE_RECALL, archive_recall, 86, OpArchiveRecall, NONE, OPERATOR, ARCHIVE, 0)                                 \
    X(ARCHIVE_DEAD, archive_dead, 87, OpArchiveDead, NONE, OPERATOR, ARCHIVE, 0)                                       \
    X(ARCHIVE_PASS, archive_pass, 88, OpArchivePass, NONE, OPERATOR, ARCHIVE, 0)                                       \
    X(TOKEN_SET, token_set, 92, OpTokenSet, NONE, API, TOKENS, KEEPS_TABLES | KEEPS_ANSWERS)                           \
    X(MOVE_START, move_start, 96, OpMoveStart, NONE, OPERATOR, MOVES, 0)                                               \
    X(MOVE_STEP, move_step, 97, OpMoveStep, NONE, OPERATOR, NONE, 0)                                                   \
    X(ARRIVE_BEGIN, arrive_begin, 98, OpArriveBegin, RESULT(arrive_begin, OpArriveBeginResult), OPERATOR, NONE, 0)     \
    X(ARRIVE_EMAIL, arrive_email, 99, OpArriveEmail, NONE, OPERATOR, NONE, 0)                                          \
    X(ARRIVE_KEEP, arrive_keep, 100, OpArriveKeep, RESULT(arrive_keep, OpArriveKeepResult), OPERATOR, NONE, 0)         \
    X(ARRIVE_ROWS, arrive_rows, 101, OpArriveRows, NONE, OPERATOR, NONE, 0)                                            \
    X(ARRIVE_END, arrive_end, 102, OpArriveEnd, RESULT(arrive_end, OpArriveEndResult), OPERATOR, NONE, 0)              \
    X(SHARD_ADD, shard_add, 104, OpShardAdd, RESULT(shard_add, OpShardAddResult), OPERATOR, GROWTH, DURING_RESTORE)    \
    X(SHARD_FOUND, shard_found, 105, OpShardFound, NONE, OPERATOR, NONE, DURING_RESTORE)                               \
    X(SPLIT_START, split_start, 106, OpSplitStart, RESULT(split_start, OpSplitStartResult), OPERATOR, GROWTH, 0)       \
    X(SPLIT_SET, split_set, 107, OpSplitSet, NONE, OPERATOR, GROWTH, 0)                                                \
    X(WEBHOOK_SET, webhook_set, 108, OpWebhookSet, NONE, API, WEBHOOKS, KEEPS_TABLES)                                  \
    X(WEBHOOK_ADD, webhook_add, 109, OpWebhookAdd, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)                 \
    X(WEBHOOK_REPORT, webhook_report, 110, OpWebhookReport, NONE, API, WEBHOOKS, MINOR | KEEPS_TABLES | KEEPS_ANSWERS) \
    X(WEBHOOK_SEND, webhook_send, 111, OpWebhookSend, RESULT(webhook_send, OpWebhookSendResult), API, WEBHOOKS,        \
      KEEPS_TABLES)                                                                                                    \
    X(SEND, send, 112, OpSend, RESULT(send, OpSendResult), FRONTEND | API_SOME | MX | RELAY, QUEUE,                    \
      NEW_MAIL | HANDS_OFF)                                                                                            \
    X(QUEUE_BEGIN, queue_begin, 113, OpQueueBegin, RESULT(queue_begin, OpQueueBeginResult), OPERATOR, NONE, 0)         \
    X(QUEUE_REPORT, queue_report, 114, OpQueueReport, RESULT(queue_report, OpQueueReportResult), FRONTEND | RELAY,     \
      QUEUE, 0)                                                                                                        \
    X(QUEUE_CHANGE, queue_change, 115, OpQueueChange, RESULT(queue_change, OpQueueChangeResult), API, QUEUE, 0)        \
    X(QUEUE_SWITCH, queue_switch, 116, OpQueueSwitch, NONE, API, QUEUE, 0)                                             \
    X(TRACE_DROP, trace_drop, 117, OpTraceDrop, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)                    \
    X(MAIL_COUNTS_CLOSE, mail_counts_close, 93, OpMailCountsClose, NONE, OPERATOR, NONE, 0)                            \
    X(MAIL_COUNTS_ADD, mail_counts_add, 94, OpMailCountsAdd, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)       \
    X(USAGE_MEASURE, usage_measure, 95, OpUsageMeasure, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)            \
    X(INVITATION_FAIL, invitation_fail, 91, OpInvitationFail, NONE, OPERATOR, NONE, KEEPS_TABLES)                      \
    X(DMARC_COUNT, dmarc_count, 118, OpDmarcCount, NONE, FRONTEND | MX, REPORTS, KEEPS_TABLES | KEEPS_ANSWERS)         \
    X(REPORT_DONE, report_done, 119, OpReportDone, NONE, FRONTEND | RELAY, REPORTS, KEEPS_TABLES)                      \
    X(GUARD_REMEMBER, guard_remember, 120, OpGuardRemember, NONE, FRONTEND | API | MX, ABUSE, 0)                       \
    X(AUDIT_ADD, audit_add, 121, OpAuditAdd, NONE, API_SOME, AUDIT, KEEPS_TABLES | KEEPS_ANSWERS)                      \
    X(AUDIT_DROP, audit_drop, 122, OpAuditDrop, NONE, OPERATOR, NONE, KEEPS_TABLES | KEEPS_ANSWERS)                    \
    X(TRACE_ADD, trace_add, 123, OpTraceAdd, NONE, FRONTEND | MX, TRACE, KEEPS_TABLES | KEEPS_ANSWERS)                 \
    X(RESTORE, restore, 124, OpRestore, RESULT(restore, OpRestoreResult), OPERATOR, RESTORE,                           \
      DURING_RESTORE | MINOR | NO_PREFIX)                                                                              \
    X(LATE_MAIL, late_mail, 125, OpLateMail, RESULT(late_mail, OpLateMailResult), OPERATOR, FAILOVER,                  \
      MINOR | NEW_MAIL)                                                                                                \
    X(UIDS_SKIP, uids_skip, 126, OpUidsSkip, RESULT(uids_skip, OpUidsSkipResult), OPERATOR, NONE, 0)

#define METHOD_READ_LIST(X)                                                                                            \
    X(RESOLVE, resolve, 128, ReadResolve, ReadResolveResult, FRONTEND | API | MX | RELAY, NONE, 0)                     \
    X(DIRECTORY_LIST, directory_list, 129, ReadDirectoryList, ReadDirectoryListResult, FRONTEND_SOME | API, NONE, 0)   \
    X(MAP, map, 130, ReadMap, ReadMapResult, FRONTEND | API | MX | RELAY, NONE, 0)                                     \
    X(SHARD, shard, 131, ReadShard, ReadShardResult, API, NONE, DURING_RESTORE)                                        \
    X(SETTINGS, settings, 132, ReadSettings, ReadSettingsResult, FRONTEND_SOME | API | MX | RELAY, NONE, 0)            \
    X(SEND_COUNTS, send_counts, 133, ReadSendCounts, ReadSendCountsResult, FRONTEND | API | RELAY, NONE, 0)            \
    X(TLS_COUNTS, tls_counts, 134, ReadTlsCounts, ReadTlsCountsResult, FRONTEND | API | RELAY, NONE, 0)                \
    X(DMARC_COUNTS, dmarc_counts, 135, ReadDmarcCounts, ReadDmarcCountsResult, FRONTEND | API | RELAY, NONE, 0)        \
    X(GUARD_COUNT, guard_count, 136, ReadGuardCount, ReadGuardCountResult, FRONTEND | API | MX, NONE, NO_MAIL)         \
    X(GUARD_RECALL, guard_recall, 137, ReadGuardRecall, ReadGuardRecallResult, FRONTEND | API | MX, ABUSE, NO_MAIL)    \
    X(RIGHTS, rights, 138, ReadRights, ReadRightsResult, FRONTEND | API, SHARES, 0)                                    \
    X(SHARE_POINTERS, share_pointers, 139, ReadSharePointers, ReadSharePointersResult, FRONTEND | API | MX | RELAY,    \
      SHARES, 0)                                                                                                       \
    X(MEMBERS, members, 167, ReadMembers, ReadMembersResult, API, LARGE_LISTS, 0)                                      \
    X(LOCATE, locate, 140, ReadLocate, ReadLocateResult, FRONTEND | API | MX | RELAY, SHARES, 0)                       \
    X(IMPORT_FOLDERS, import_folders, 141, ReadImportFolders, ReadImportFoldersResult, OPERATOR, MIGRATION, 0)         \
    X(USAGE_RECORDS, usage_records, 190, ReadUsageRecords, ReadUsageRecordsResult, API, USAGE_RECORDS, 0)              \
    X(TENANTS, tenants, 142, ReadTenants, ReadTenantsResult, API, TENANTS, 0)                                          \
    X(DOMAINS, domains, 143, ReadDomains, ReadDomainsResult, API, TENANTS, 0)                                          \
    X(SUSPENDED, suspended, 153, ReadSuspended, ReadSuspendedResult, FRONTEND, TENANTS, 0)                             \
    X(AUTOEXPUNGE, autoexpunge, 224, ReadAutoexpunge, ReadAutoexpungeResult, API, AUTOEXPUNGE, 0)                      \
    X(AUTOEXPUNGE_PLAN, autoexpunge_plan, 225, ReadAutoexpungePlan, ReadAutoexpungePlanResult, API, AUTOEXPUNGE, 0)    \
    X(MATCHES, matches, 223, ReadMatches, ReadMatchesResult, API, MATCHES, 0)                                          \
    X(ACCESS, access, 222, ReadAccess, ReadAccessResult, FRONTEND | API, ACCESS, 0)                                    \
    X(ACCOUNT, account, 144, ReadAccount, ReadAccountResult, FRONTEND | API | MX | RELAY, NONE, 0)                     \
    X(MAILBOXES, mailboxes, 145, ReadMailboxes, ReadMailboxesResult, FRONTEND | API | MX | RELAY, NONE, 0)             \
    X(LOGIN, login, 146, ReadLogin, ReadLoginResult, FRONTEND | API, NONE, 0)                                          \
    X(REMOVED, removed, 147, ReadRemoved, ReadRemovedResult, API, NONE, 0)                                             \
    X(INDEX_STATUS, index_status, 148, ReadIndexStatus, ReadIndexStatusResult, API, NONE, FOR_NODE)                    \
    X(INDEX_BUILD, index_build, 149, ReadIndexBuild, ReadIndexBuildResult, OPERATOR, NONE, FOR_NODE)                   \
    X(MOVES, moves, 150, ReadMoves, ReadMovesResult, API, NONE, 0)                                                     \
    X(SCRIPT_LIST, script_list, 151, ReadScriptList, ReadScriptListResult, FRONTEND | API, NONE, 0)                    \
    X(SCRIPT, script, 152, ReadScript, ReadScriptResult, FRONTEND | API | MX | RELAY, NONE, 0)                         \
    X(MARKS, marks, 154, ReadMarks, ReadMarksResult, FRONTEND | MX | RELAY, NONE, 0)                                   \
    X(METADATA, metadata, 155, ReadMetadata, ReadMetadataResult, FRONTEND | API_SOME | MX | RELAY, NONE, 0)            \
    X(GROWTH, growth, 158, ReadGrowth, ReadGrowthResult, API, GROWTH, DURING_RESTORE)                                  \
    X(SHARD_SIZE, shard_size, 157, ReadShardSize, ReadShardSizeResult, API, NONE, 0)                                   \
    X(ACCOUNTS, accounts, 156, ReadAccounts, ReadAccountsResult, API, NONE, 0)                                         \
    X(SELECT, select, 160, ReadSelect, ReadSelectResult, FRONTEND, NONE, 0)                                            \
    X(SYNC, sync, 161, ReadSync, ReadSyncResult, FRONTEND, NONE, 0)                                                    \
    X(VANISHED, vanished, 162, ReadVanished, ReadVanishedResult, FRONTEND, NONE, 0)                                    \
    X(FETCH, fetch, 163, ReadFetch, ReadFetchResult, FRONTEND | API_SOME, NONE, RETURNS_MAIL)                          \
    X(BODY, body, 164, ReadBody, ReadBodyResult, FRONTEND, NONE, RETURNS_MAIL)                                         \
    X(SEARCH, search, 165, ReadSearch, ReadSearchResult, FRONTEND | RELAY, NONE, SEARCHES)                             \
    X(SORT_KEYS, sort_keys, 166, ReadSortKeys, ReadSortKeysResult, FRONTEND, SORT, SEARCHES)                           \
    X(DIGESTS, digests, 169, ReadDigests, ReadDigestsResult, API, LEAVERS, 0)                                          \
    X(KEPT, kept, 170, ReadKept, ReadKeptResult, API, NONE, 0)                                                         \
    X(CROSS_COPY, cross_copy, 171, ReadCrossCopy, ReadCrossCopyResult, FRONTEND | API, CROSS_COPY, 0)                  \
    X(HANDOFFS_ENDED, handoffs_ended, 172, ReadHandoffsEnded, ReadHandoffsEndedResult, OPERATOR, NONE, 0)              \
    X(ACCOUNT_SHARD, account_shard, 173, ReadAccountShard, ReadAccountShardResult, OPERATOR, NONE, 0)                  \
    X(POP3_LOCK, pop3_lock, 176, ReadPop3Lock, ReadPop3LockResult, FRONTEND, NONE, 0)                                  \
    X(WATCH, watch, 177, ReadWatch, ReadWatchResult, FRONTEND, NONE, 0)                                                \
    X(FOLDER_CHANGES, folder_changes, 178, ReadFolderChanges, ReadFolderChangesResult, FRONTEND, NOTIFY, 0)            \
    X(SUBSCRIBED, subscribed, 179, ReadSubscribed, ReadSubscribedResult, FRONTEND, NOTIFY, 0)                          \
    X(WEBHOOKS, webhooks, 180, ReadWebhooks, ReadWebhooksResult, API, WEBHOOKS, 0)                                     \
    X(WEBHOOK_DELIVERIES, webhook_deliveries, 181, ReadWebhookDeliveries, ReadWebhookDeliveriesResult, API, WEBHOOKS,  \
      0)                                                                                                               \
    X(TOKENS, tokens, 182, ReadTokens, ReadTokensResult, API, TOKENS, 0)                                               \
    X(REPLICA, replica, 183, ReadReplica, ReadReplicaResult, API, NONE, FOR_NODE)                                      \
    X(SESSIONS, sessions, 184, ReadSessions, ReadSessionsResult, FRONTEND, NONE, 0)                                    \
    X(SESSION_LIST, session_list, 185, ReadSessionList, ReadSessionListResult, API, NONE, 0)                           \
    X(SESSION_KICK, session_kick, 186, ReadSessionKick, ReadSessionKickResult, API, NONE, 0)                           \
    X(SESSION_CHANGES, session_changes, 187, ReadSessionChanges, ReadSessionChangesResult, FRONTEND, NONE, 0)          \
    X(PROXY_LEASES, proxy_leases, 188, ReadProxyLeases, ReadProxyLeasesResult, FRONTEND, NONE, 0)                      \
    X(PROXY_BUSY, proxy_busy, 189, ReadProxyBusy, ReadProxyBusyResult, OPERATOR, NONE, 0)                              \
    X(STATUS, status, 192, ReadStatus, ReadStatusResult, API, NONE, 0)                                                 \
    X(LOAD_REPORT, load_report, 194, ReadLoadReport, ReadLoadReportResult, OPERATOR, NONE, DURING_RESTORE)             \
    X(BALANCE, balance, 195, ReadBalance, ReadBalanceResult, API, PLANS, DURING_RESTORE)                               \
    X(SCRUB, scrub, 196, ReadScrub, ReadScrubResult, API_SOME, NONE, FOR_NODE)                                         \
    X(DAMAGE_NAMES, damage_names, 197, ReadDamageNames, ReadDamageNamesResult, API, NONE, 0)                           \
    X(AUDIT, audit, 198, ReadAudit, ReadAuditResult, API, AUDIT, 0)                                                    \
    X(HISTORY, history, 199, ReadHistory, ReadHistoryResult, API, NONE, FOR_NODE)                                      \
    X(BACKUP_ROWS, backup_rows, 200, ReadBackupRows, ReadBackupRowsResult, OPERATOR, NONE, 0)                          \
    X(BACKUP_LOG, backup_log, 201, ReadBackupLog, ReadBackupLogResult, OPERATOR, NONE, 0)                              \
    X(BACKUP_FOLLOWER_LOG, backup_follower_log, 217, ReadBackupFollowerLog, ReadBackupFollowerLogResult, OPERATOR,     \
      NONE, FOR_NODE)                                                                                                  \
    X(BACKUP_EFFECTS, backup_effects, 218, ReadBackupEffects, ReadBackupEffectsResult, OPERATOR, NONE, 0)              \
    X(BACKUP_TRANSFER, backup_transfer, 219, ReadBackupTransfer, ReadBackupTransferResult, OPERATOR, NONE, FOR_NODE)   \
    X(BACKUP_HOLD, backup_hold, 202, ReadBackupHold, ReadBackupHoldResult, OPERATOR, NONE, FOR_NODE)                   \
    X(FAILOVER, failover, 203, ReadFailover, ReadFailoverResult, OPERATOR, FAILOVER, DURING_RESTORE)                   \
    X(PROCESS_REPORT, process_report, 204, ReadProcessReport, ReadProcessReportResult, FRONTEND | API | MX | RELAY,    \
      NONE, 0)                                                                                                         \
    X(HEALTH, health, 205, ReadHealth, ReadHealthResult, API, NONE, FOR_NODE)                                          \
    X(ORIGIN, origin, 206, ReadOrigin, ReadOriginResult, OPERATOR, OWNERSHIP, DURING_RESTORE)                          \
    X(QUEUE_RELAYS, queue_relays, 207, ReadQueueRelays, ReadQueueRelaysResult, API, NONE, FOR_NODE)                    \
    X(QUEUE_TAKE, queue_take, 208, ReadQueueTake, ReadQueueTakeResult, FRONTEND | RELAY, NONE, 0)                      \
    X(LIST_MEMBERS, list_members, 220, ReadListMembers, ReadListMembersResult, FRONTEND | API | RELAY, NONE, 0)        \
    X(LIST_PROGRESS, list_progress, 221, ReadListProgress, ReadListProgressResult, FRONTEND | RELAY, NONE, 0)          \
    X(QUEUE_BODY, queue_body, 209, ReadQueueBody, ReadQueueBodyResult, FRONTEND | RELAY, NONE, 0)                      \
    X(QUEUE_LIST, queue_list, 210, ReadQueueList, ReadQueueListResult, API, NONE, 0)                                   \
    X(TRACE, trace, 211, ReadTrace, ReadTraceResult, API, NONE, 0)                                                     \
    X(QUEUE_STATUS, queue_status, 212, ReadQueueStatus, ReadQueueStatusResult, API, NONE, 0)                           \
    X(ARCHIVE_STATUS, archive_status, 213, ReadArchiveStatus, ReadArchiveStatusResult, API, ARCHIVE, DURING_RESTORE)   \
    X(ARCHIVE_PACKS, archive_packs, 214, ReadArchivePacks, ReadArchivePacksResult, OPERATOR, ARCHIVE, 0)               \
    X(ARCHIVE_USE, archive_use, 215, ReadArchiveUse, ReadArchiveUseResult, OPERATOR, NONE, 0)                          \
    X(ARCHIVE_ORDER, archive_order, 216, ReadArchiveOrder, ReadArchiveOrderResult, API_SOME, ARCHIVE, DURING_RESTORE)
