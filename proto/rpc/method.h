/* The RPC methods: X(NAME, name, number, request message, reply message). A write's reply is NONE, or RESULT(name,
 * message) with the name that protobuf-c derives from the message. Numbers are on the wire and, for writes, in the log.
 * Never renumber. Storage implements each method in a file of its own: storage/apply/op/<name>.c for writes,
 * storage/method/read/<name>.c for reads. Callers use the typed functions that method_call.h generates from it. */
#pragma once

#include "proto/base/err.h"

#define METHOD_WRITE_LIST(X)                                                                                           \
    X(DOMAIN_SET, domain_set, 1, OpDomainSet, NONE)                                                                    \
    X(DIR_ACCOUNT_ADD, dir_account_add, 2, OpDirAccountAdd, RESULT(dir_account_add, OpDirAccountAddResult))            \
    X(DIR_ACCOUNT_REMOVE, dir_account_remove, 3, OpDirAccountRemove, NONE)                                             \
    X(ALIAS_SET, alias_set, 4, OpAliasSet, NONE)                                                                       \
    X(DIR_ACCOUNT_ADD_MANY, dir_account_add_many, 5, OpDirAccountAddMany,                                              \
      RESULT(dir_account_add_many, OpDirAccountAddManyResult))                                                         \
    X(NODE_SET, node_set, 6, OpNodeSet, RESULT(node_set, OpNodeSetResult))                                             \
    X(NODE_CLAIM, node_claim, 7, OpNodeClaim, RESULT(node_claim, OpNodeClaimResult))                                   \
    X(CLUSTER_SET, cluster_set, 8, OpClusterSet, NONE)                                                                 \
    X(SHARD_SET, shard_set, 9, OpShardSet, NONE)                                                                       \
    X(DIR_ACCOUNT_MOVE, dir_account_move, 10, OpDirAccountMove, NONE)                                                  \
    X(SETTING_SET, setting_set, 11, OpSettingSet, NONE)                                                                \
    X(SEND_COUNT, send_count, 12, OpSendCount, RESULT(send_count, OpSendCountResult))                                  \
    X(TLS_COUNT, tls_count, 13, OpTlsCount, NONE)                                                                      \
    X(DIR_ACCOUNT_RENAME, dir_account_rename, 14, OpDirAccountRename, NONE)                                            \
    X(DIR_ACCOUNT_RESTORE, dir_account_restore, 15, OpDirAccountRestore, NONE)                                         \
    X(ACCOUNT_CREATE, account_create, 16, OpAccountCreate, NONE)                                                       \
    X(ACCOUNT_CREATE_MANY, account_create_many, 17, OpAccountCreateMany, NONE)                                         \
    X(ACCOUNT_REMOVE, account_remove, 18, OpAccountRemove, NONE)                                                       \
    X(CREDENTIALS_SET, credentials_set, 19, OpCredentialsSet, NONE)                                                    \
    X(QUOTA_SET, quota_set, 20, OpQuotaSet, NONE)                                                                      \
    X(ACCOUNT_DISABLE, account_disable, 21, OpAccountDisable, NONE)                                                    \
    X(ACCOUNT_RENAME, account_rename, 22, OpAccountRename, NONE)                                                       \
    X(ACCOUNT_RESTORE, account_restore, 23, OpAccountRestore, NONE)                                                    \
    X(INDEX_SET, index_set, 24, OpIndexSet, NONE)                                                                      \
    X(SCRIPT_PUT, script_put, 25, OpScriptPut, RESULT(script_put, OpScriptPutResult))                                  \
    X(SCRIPT_ACTIVATE, script_activate, 26, OpScriptActivate, NONE)                                                    \
    X(SCRIPT_RENAME, script_rename, 27, OpScriptRename, NONE)                                                          \
    X(SCRIPT_DELETE, script_delete, 28, OpScriptDelete, NONE)                                                          \
    X(QUOTA_WARN, quota_warn, 29, OpQuotaWarn, NONE)                                                                   \
    X(PLACEMENT_SET, placement_set, 30, OpPlacementSet, NONE)                                                          \
    X(SPAM_COUNT, spam_count, 31, OpSpamCount, RESULT(spam_count, OpSpamCountResult))                                  \
    X(GRACE_SET, grace_set, 47, OpGraceSet, NONE)                                                                      \
    X(MAILBOX_CREATE, mailbox_create, 32, OpMailboxCreate, RESULT(mailbox_create, OpMailboxCreateResult))              \
    X(MAILBOX_DELETE, mailbox_delete, 33, OpMailboxDelete, NONE)                                                       \
    X(MAILBOX_RENAME, mailbox_rename, 34, OpMailboxRename, NONE)                                                       \
    X(MAILBOX_SUBSCRIBE, mailbox_subscribe, 35, OpMailboxSubscribe, NONE)                                              \
    X(RECENT_CLAIM, recent_claim, 36, OpRecentClaim, RESULT(recent_claim, OpRecentClaimResult))                        \
    X(METADATA_SET, metadata_set, 37, OpMetadataSet, NONE)                                                             \
    X(RIGHTS_SET, rights_set, 38, OpRightsSet, RESULT(rights_set, OpRightsSetResult))                                  \
    X(SHARE_POINTER_SET, share_pointer_set, 39, OpSharePointerSet, RESULT(share_pointer_set, OpSharePointerSetResult)) \
    X(REMOTE_SET, remote_set, 40, OpRemoteSet, RESULT(remote_set, OpRemoteSetResult))                                  \
    X(IMPORT_FOLDER, import_folder, 41, OpImportFolder, RESULT(import_folder, OpImportFolderResult))                   \
    X(IMPORT_MESSAGE, import_message, 42, OpImportMessage, RESULT(import_message, OpImportMessageResult))              \
    X(IMPORT_CHANGE, import_change, 43, OpImportChange, RESULT(import_change, OpImportChangeResult))                   \
    X(NAMESPACE_SET, namespace_set, 44, OpNamespaceSet, NONE)                                                          \
    X(APP_PASSWORD_SET, app_password_set, 45, OpAppPasswordSet, NONE)                                                  \
    X(IMPORT_FILES, import_files, 46, OpImportFiles, NONE)                                                             \
    X(DELIVER, deliver, 48, OpDeliver, RESULT(deliver, OpDeliverResult))                                               \
    X(APPEND, append, 49, OpAppend, RESULT(append, OpAppendResult))                                                    \
    X(STORE, store, 50, OpStore, RESULT(store, OpStoreResult))                                                         \
    X(EXPUNGE, expunge, 51, OpExpunge, RESULT(expunge, OpExpungeResult))                                               \
    X(COPY, copy, 52, OpCopy, RESULT(copy, OpCopyResult))                                                              \
    X(MOVE, move, 53, OpMove, RESULT(copy, OpCopyResult))                                                              \
    X(HANDOFF_DONE, handoff_done, 54, OpHandoffDone, NONE)                                                             \
    X(HANDOFF_RELEASE, handoff_release, 55, OpHandoffRelease, NONE)                                                    \
    X(TENANT_SET, tenant_set, 56, OpTenantSet, NONE)                                                                   \
    X(QUOTA_RESERVE, quota_reserve, 57, OpQuotaReserve, NONE)                                                          \
    X(SCOPE_REVOKE, scope_revoke, 58, OpScopeRevoke, RESULT(scope_revoke, OpScopeRevokeResult))                        \
    X(DOMAIN_RENAME_SET, domain_rename_set, 59, OpDomainRenameSet, NONE)                                               \
    X(DOMAIN_PROVE, domain_prove, 61, OpDomainProve, RESULT(domain_prove, OpDomainProveResult))                        \
    X(STAGE_BEGIN, stage_begin, 64, OpStageBegin, RESULT(stage_begin, OpStageBeginResult))                             \
    X(STAGE_CHUNK, stage_chunk, 65, OpStageChunk, NONE)                                                                \
    X(STAGE_ABORT, stage_abort, 66, OpStageAbort, NONE)                                                                \
    X(PURGE, purge, 67, OpPurge, NONE)                                                                                 \
    X(SUMMARIZE, summarize, 68, OpSummarize, NONE)                                                                     \
    X(ACCOUNT_FORWARD, account_forward, 69, OpAccountForward, NONE)                                                    \
    X(ALIAS_STAGE, alias_stage, 71, OpAliasStage, RESULT(alias_stage, OpAliasStageResult))                             \
    X(REFERRERS_INDEX, referrers_index, 70, OpReferrersIndex, NONE)                                                    \
    X(CROSS_COPY_OPEN, cross_copy_open, 72, OpCrossCopyOpen, NONE)                                                     \
    X(CROSS_COPY_ADD, cross_copy_add, 73, OpCrossCopyAdd, RESULT(cross_copy_end, OpCrossCopyEndResult))                \
    X(CROSS_COPY_END, cross_copy_end, 74, OpCrossCopyEnd, RESULT(cross_copy_end, OpCrossCopyEndResult))                \
    X(CROSS_COPY_START, cross_copy_start, 75, OpCrossCopyStart, NONE)                                                  \
    X(CROSS_COPY_FINISH, cross_copy_finish, 76, OpCrossCopyFinish, RESULT(cross_copy_end, OpCrossCopyEndResult))       \
    X(COPY_END, copy_end, 77, OpCopyEnd, RESULT(copy, OpCopyResult))                                                   \
    X(UNDELETE, undelete, 80, OpUndelete, RESULT(undelete, OpUndeleteResult))                                          \
    X(KEPT_DROP, kept_drop, 81, OpKeptDrop, NONE)                                                                      \
    X(LAST_LOGIN_SET, last_login_set, 82, OpLastLoginSet, NONE)                                                        \
    X(APP_PASSWORDS_ONLY, app_passwords_only, 83, OpAppPasswordsOnly, NONE)                                            \
    X(ARCHIVE_PACK, archive_pack, 84, OpArchivePack, NONE)                                                             \
    X(ARCHIVE_EMAIL, archive_email, 85, OpArchiveEmail, NONE)                                                          \
    X(ARCHIVE_RECALL, archive_recall, 86, OpArchiveRecall, NONE)                                                       \
    X(ARCHIVE_DEAD, archive_dead, 87, OpArchiveDead, NONE)                                                             \
    X(ARCHIVE_PASS, archive_pass, 88, OpArchivePass, NONE)                                                             \
    X(TOKEN_SET, token_set, 92, OpTokenSet, NONE)                                                                      \
    X(MOVE_START, move_start, 96, OpMoveStart, NONE)                                                                   \
    X(MOVE_STEP, move_step, 97, OpMoveStep, NONE)                                                                      \
    X(ARRIVE_BEGIN, arrive_begin, 98, OpArriveBegin, RESULT(arrive_begin, OpArriveBeginResult))                        \
    X(ARRIVE_EMAIL, arrive_email, 99, OpArriveEmail, NONE)                                                             \
    X(ARRIVE_KEEP, arrive_keep, 100, OpArriveKeep, RESULT(arrive_keep, OpArriveKeepResult))                            \
    X(ARRIVE_ROWS, arrive_rows, 101, OpArriveRows, NONE)                                                               \
    X(ARRIVE_END, arrive_end, 102, OpArriveEnd, RESULT(arrive_end, OpArriveEndResult))                                 \
    X(SHARD_ADD, shard_add, 104, OpShardAdd, RESULT(shard_add, OpShardAddResult))                                      \
    X(SHARD_FOUND, shard_found, 105, OpShardFound, NONE)                                                               \
    X(SPLIT_START, split_start, 106, OpSplitStart, RESULT(split_start, OpSplitStartResult))                            \
    X(SPLIT_SET, split_set, 107, OpSplitSet, NONE)                                                                     \
    X(WEBHOOK_SET, webhook_set, 108, OpWebhookSet, NONE)                                                               \
    X(WEBHOOK_ADD, webhook_add, 109, OpWebhookAdd, NONE)                                                               \
    X(WEBHOOK_REPORT, webhook_report, 110, OpWebhookReport, NONE)                                                      \
    X(WEBHOOK_SEND, webhook_send, 111, OpWebhookSend, RESULT(webhook_send, OpWebhookSendResult))                       \
    X(SEND, send, 112, OpSend, RESULT(send, OpSendResult))                                                             \
    X(QUEUE_BEGIN, queue_begin, 113, OpQueueBegin, RESULT(queue_begin, OpQueueBeginResult))                            \
    X(QUEUE_REPORT, queue_report, 114, OpQueueReport, RESULT(queue_report, OpQueueReportResult))                       \
    X(QUEUE_CHANGE, queue_change, 115, OpQueueChange, RESULT(queue_change, OpQueueChangeResult))                       \
    X(QUEUE_SWITCH, queue_switch, 116, OpQueueSwitch, NONE)                                                            \
    X(TRACE_DROP, trace_drop, 117, OpTraceDrop, NONE)                                                                  \
    X(MAIL_COUNTS_CLOSE, mail_counts_close, 93, OpMailCountsClose, NONE)                                               \
    X(MAIL_COUNTS_ADD, mail_counts_add, 94, OpMailCountsAdd, NONE)                                                     \
    X(USAGE_MEASURE, usage_measure, 95, OpUsageMeasure, NONE)                                                          \
    X(INVITATION_FAIL, invitation_fail, 91, OpInvitationFail, NONE)                                                    \
    X(DMARC_COUNT, dmarc_count, 118, OpDmarcCount, NONE)                                                               \
    X(REPORT_DONE, report_done, 119, OpReportDone, NONE)                                                               \
    X(GUARD_REMEMBER, guard_remember, 120, OpGuardRemember, NONE)                                                      \
    X(AUDIT_ADD, audit_add, 121, OpAuditAdd, NONE)                                                                     \
    X(AUDIT_DROP, audit_drop, 122, OpAuditDrop, NONE)                                                                  \
    X(TRACE_ADD, trace_add, 123, OpTraceAdd, NONE)                                                                     \
    X(RESTORE, restore, 124, OpRestore, RESULT(restore, OpRestoreResult))                                              \
    X(LATE_MAIL, late_mail, 125, OpLateMail, RESULT(late_mail, OpLateMailResult))                                      \
    X(UIDS_SKIP, uids_skip, 126, OpUidsSkip, RESULT(uids_skip, OpUidsSkipResult))

#define METHOD_READ_LIST(X)                                                                                            \
    X(RESOLVE, resolve, 128, ReadResolve, ReadResolveResult)                                                           \
    X(DIRECTORY_LIST, directory_list, 129, ReadDirectoryList, ReadDirectoryListResult)                                 \
    X(MAP, map, 130, ReadMap, ReadMapResult)                                                                           \
    X(SHARD, shard, 131, ReadShard, ReadShardResult)                                                                   \
    X(SETTINGS, settings, 132, ReadSettings, ReadSettingsResult)                                                       \
    X(SEND_COUNTS, send_counts, 133, ReadSendCounts, ReadSendCountsResult)                                             \
    X(TLS_COUNTS, tls_counts, 134, ReadTlsCounts, ReadTlsCountsResult)                                                 \
    X(DMARC_COUNTS, dmarc_counts, 135, ReadDmarcCounts, ReadDmarcCountsResult)                                         \
    X(GUARD_COUNT, guard_count, 136, ReadGuardCount, ReadGuardCountResult)                                             \
    X(GUARD_RECALL, guard_recall, 137, ReadGuardRecall, ReadGuardRecallResult)                                         \
    X(RIGHTS, rights, 138, ReadRights, ReadRightsResult)                                                               \
    X(SHARE_POINTERS, share_pointers, 139, ReadSharePointers, ReadSharePointersResult)                                 \
    X(MEMBERS, members, 167, ReadMembers, ReadMembersResult)                                                           \
    X(LOCATE, locate, 140, ReadLocate, ReadLocateResult)                                                               \
    X(IMPORT_FOLDERS, import_folders, 141, ReadImportFolders, ReadImportFoldersResult)                                 \
    X(USAGE_RECORDS, usage_records, 190, ReadUsageRecords, ReadUsageRecordsResult)                                     \
    X(TENANTS, tenants, 142, ReadTenants, ReadTenantsResult)                                                           \
    X(DOMAINS, domains, 143, ReadDomains, ReadDomainsResult)                                                           \
    X(SUSPENDED, suspended, 153, ReadSuspended, ReadSuspendedResult)                                                   \
    X(AUTOEXPUNGE, autoexpunge, 224, ReadAutoexpunge, ReadAutoexpungeResult)                                           \
    X(AUTOEXPUNGE_PLAN, autoexpunge_plan, 225, ReadAutoexpungePlan, ReadAutoexpungePlanResult)                         \
    X(MATCHES, matches, 223, ReadMatches, ReadMatchesResult)                                                           \
    X(ACCESS, access, 222, ReadAccess, ReadAccessResult)                                                               \
    X(ACCOUNT, account, 144, ReadAccount, ReadAccountResult)                                                           \
    X(MAILBOXES, mailboxes, 145, ReadMailboxes, ReadMailboxesResult)                                                   \
    X(LOGIN, login, 146, ReadLogin, ReadLoginResult)                                                                   \
    X(REMOVED, removed, 147, ReadRemoved, ReadRemovedResult)                                                           \
    X(INDEX_STATUS, index_status, 148, ReadIndexStatus, ReadIndexStatusResult)                                         \
    X(INDEX_BUILD, index_build, 149, ReadIndexBuild, ReadIndexBuildResult)                                             \
    X(MOVES, moves, 150, ReadMoves, ReadMovesResult)                                                                   \
    X(SCRIPT_LIST, script_list, 151, ReadScriptList, ReadScriptListResult)                                             \
    X(SCRIPT, script, 152, ReadScript, ReadScriptResult)                                                               \
    X(MARKS, marks, 154, ReadMarks, ReadMarksResult)                                                                   \
    X(METADATA, metadata, 155, ReadMetadata, ReadMetadataResult)                                                       \
    X(GROWTH, growth, 158, ReadGrowth, ReadGrowthResult)                                                               \
    X(SHARD_SIZE, shard_size, 157, ReadShardSize, ReadShardSizeResult)                                                 \
    X(ACCOUNTS, accounts, 156, ReadAccounts, ReadAccountsResult)                                                       \
    X(SELECT, select, 160, ReadSelect, ReadSelectResult)                                                               \
    X(SYNC, sync, 161, ReadSync, ReadSyncResult)                                                                       \
    X(VANISHED, vanished, 162, ReadVanished, ReadVanishedResult)                                                       \
    X(FETCH, fetch, 163, ReadFetch, ReadFetchResult)                                                                   \
    X(BODY, body, 164, ReadBody, ReadBodyResult)                                                                       \
    X(SEARCH, search, 165, ReadSearch, ReadSearchResult)                                                               \
    X(SORT_KEYS, sort_keys, 166, ReadSortKeys, ReadSortKeysResult)                                                     \
    X(DIGESTS, digests, 169, ReadDigests, ReadDigestsResult)                                                           \
    X(KEPT, kept, 170, ReadKept, ReadKeptResult)                                                                       \
    X(CROSS_COPY, cross_copy, 171, ReadCrossCopy, ReadCrossCopyResult)                                                 \
    X(HANDOFFS_ENDED, handoffs_ended, 172, ReadHandoffsEnded, ReadHandoffsEndedResult)                                 \
    X(ACCOUNT_SHARD, account_shard, 173, ReadAccountShard, ReadAccountShardResult)                                     \
    X(POP3_LOCK, pop3_lock, 176, ReadPop3Lock, ReadPop3LockResult)                                                     \
    X(WATCH, watch, 177, ReadWatch, ReadWatchResult)                                                                   \
    X(FOLDER_CHANGES, folder_changes, 178, ReadFolderChanges, ReadFolderChangesResult)                                 \
    X(SUBSCRIBED, subscribed, 179, ReadSubscribed, ReadSubscribedResult)                                               \
    X(WEBHOOKS, webhooks, 180, ReadWebhooks, ReadWebhooksResult)                                                       \
    X(WEBHOOK_DELIVERIES, webhook_deliveries, 181, ReadWebhookDeliveries, ReadWebhookDeliveriesResult)                 \
    X(TOKENS, tokens, 182, ReadTokens, ReadTokensResult)                                                               \
    X(REPLICA, replica, 183, ReadReplica, ReadReplicaResult)                                                           \
    X(SESSIONS, sessions, 184, ReadSessions, ReadSessionsResult)                                                       \
    X(SESSION_LIST, session_list, 185, ReadSessionList, ReadSessionListResult)                                         \
    X(SESSION_KICK, session_kick, 186, ReadSessionKick, ReadSessionKickResult)                                         \
    X(SESSION_CHANGES, session_changes, 187, ReadSessionChanges, ReadSessionChangesResult)                             \
    X(PROXY_LEASES, proxy_leases, 188, ReadProxyLeases, ReadProxyLeasesResult)                                         \
    X(PROXY_BUSY, proxy_busy, 189, ReadProxyBusy, ReadProxyBusyResult)                                                 \
    X(STATUS, status, 192, ReadStatus, ReadStatusResult)                                                               \
    X(LOAD_REPORT, load_report, 194, ReadLoadReport, ReadLoadReportResult)                                             \
    X(BALANCE, balance, 195, ReadBalance, ReadBalanceResult)                                                           \
    X(SCRUB, scrub, 196, ReadScrub, ReadScrubResult)                                                                   \
    X(DAMAGE_NAMES, damage_names, 197, ReadDamageNames, ReadDamageNamesResult)                                         \
    X(AUDIT, audit, 198, ReadAudit, ReadAuditResult)                                                                   \
    X(HISTORY, history, 199, ReadHistory, ReadHistoryResult)                                                           \
    X(BACKUP_ROWS, backup_rows, 200, ReadBackupRows, ReadBackupRowsResult)                                             \
    X(BACKUP_LOG, backup_log, 201, ReadBackupLog, ReadBackupLogResult)                                                 \
    X(BACKUP_FOLLOWER_LOG, backup_follower_log, 217, ReadBackupFollowerLog, ReadBackupFollowerLogResult)               \
    X(BACKUP_EFFECTS, backup_effects, 218, ReadBackupEffects, ReadBackupEffectsResult)                                 \
    X(BACKUP_TRANSFER, backup_transfer, 219, ReadBackupTransfer, ReadBackupTransferResult)                             \
    X(BACKUP_HOLD, backup_hold, 202, ReadBackupHold, ReadBackupHoldResult)                                             \
    X(FAILOVER, failover, 203, ReadFailover, ReadFailoverResult)                                                       \
    X(PROCESS_REPORT, process_report, 204, ReadProcessReport, ReadProcessReportResult)                                 \
    X(HEALTH, health, 205, ReadHealth, ReadHealthResult)                                                               \
    X(ORIGIN, origin, 206, ReadOrigin, ReadOriginResult)                                                               \
    X(QUEUE_RELAYS, queue_relays, 207, ReadQueueRelays, ReadQueueRelaysResult)                                         \
    X(QUEUE_TAKE, queue_take, 208, ReadQueueTake, ReadQueueTakeResult)                                                 \
    X(LIST_MEMBERS, list_members, 220, ReadListMembers, ReadListMembersResult)                                         \
    X(LIST_PROGRESS, list_progress, 221, ReadListProgress, ReadListProgressResult)                                     \
    X(QUEUE_BODY, queue_body, 209, ReadQueueBody, ReadQueueBodyResult)                                                 \
    X(QUEUE_LIST, queue_list, 210, ReadQueueList, ReadQueueListResult)                                                 \
    X(TRACE, trace, 211, ReadTrace, ReadTraceResult)                                                                   \
    X(QUEUE_STATUS, queue_status, 212, ReadQueueStatus, ReadQueueStatusResult)                                         \
    X(ARCHIVE_STATUS, archive_status, 213, ReadArchiveStatus, ReadArchiveStatusResult)                                 \
    X(ARCHIVE_PACKS, archive_packs, 214, ReadArchivePacks, ReadArchivePacksResult)                                     \
    X(ARCHIVE_USE, archive_use, 215, ReadArchiveUse, ReadArchiveUseResult)                                             \
    X(ARCHIVE_ORDER, archive_order, 216, ReadArchiveOrder, ReadArchiveOrderResult)

/* What frontends need. All else is refused to them (storage/node). Frontends face the Internet, and somebody who breaks
 * into one must not command the cluster. */
#define METHOD_FRONTEND_LIST(X)                                                                                        \
    X(CREDENTIALS_SET) /* only in place of an imported hash */                                                         \
    X(MAILBOX_CREATE)                                                                                                  \
    X(MAILBOX_DELETE)                                                                                                  \
    X(MAILBOX_RENAME)                                                                                                  \
    X(MAILBOX_SUBSCRIBE)                                                                                               \
    X(METADATA_SET)                                                                                                    \
    X(METADATA)                                                                                                        \
    X(RIGHTS_SET)                                                                                                      \
    X(SHARE_POINTER_SET)                                                                                               \
    X(RIGHTS)                                                                                                          \
    X(SHARE_POINTERS)                                                                                                  \
    X(LOCATE)                                                                                                          \
    X(RECENT_CLAIM)                                                                                                    \
    X(DELIVER)                                                                                                         \
    X(QUOTA_WARN)                                                                                                      \
    X(SPAM_COUNT)                                                                                                      \
    X(APPEND)                                                                                                          \
    X(STORE)                                                                                                           \
    X(EXPUNGE)                                                                                                         \
    X(COPY)                                                                                                            \
    X(COPY_END)                                                                                                        \
    X(MOVE)                                                                                                            \
    X(CROSS_COPY_OPEN)                                                                                                 \
    X(CROSS_COPY_START)                                                                                                \
    X(CROSS_COPY_END)                                                                                                  \
    X(CROSS_COPY)                                                                                                      \
    X(STAGE_BEGIN)                                                                                                     \
    X(STAGE_CHUNK)                                                                                                     \
    X(STAGE_ABORT)                                                                                                     \
    X(RESOLVE)                                                                                                         \
    X(MAP)                                                                                                             \
    X(LOGIN)                                                                                                           \
    X(LAST_LOGIN_SET)                                                                                                  \
    X(ACCOUNT)                                                                                                         \
    X(MAILBOXES)                                                                                                       \
    X(SELECT)                                                                                                          \
    X(SYNC)                                                                                                            \
    X(VANISHED)                                                                                                        \
    X(FETCH)                                                                                                           \
    X(BODY)                                                                                                            \
    X(SEARCH)                                                                                                          \
    X(SORT_KEYS)                                                                                                       \
    X(POP3_LOCK)                                                                                                       \
    X(WATCH)                                                                                                           \
    X(FOLDER_CHANGES)                                                                                                  \
    X(SUBSCRIBED)                                                                                                      \
    X(MARKS)                                                                                                           \
    X(SESSIONS)                                                                                                        \
    X(SESSION_CHANGES)                                                                                                 \
    X(SUSPENDED)                                                                                                       \
    X(ACCESS)                                                                                                          \
    X(PROXY_LEASES)                                                                                                    \
    X(PROCESS_REPORT)                                                                                                  \
    X(SETTINGS)                                                                                                        \
    X(SETTING_SET) /* only what storage/node/requests/callers.c allows */                                              \
    X(SEND)                                                                                                            \
    X(SEND_COUNT)                                                                                                      \
    X(SEND_COUNTS)                                                                                                     \
    X(TLS_COUNT)                                                                                                       \
    X(TLS_COUNTS)                                                                                                      \
    X(DMARC_COUNT)                                                                                                     \
    X(DMARC_COUNTS)                                                                                                    \
    X(TRACE_ADD)                                                                                                       \
    X(REPORT_DONE)                                                                                                     \
    X(GUARD_COUNT)                                                                                                     \
    X(GUARD_REMEMBER)                                                                                                  \
    X(GUARD_RECALL)                                                                                                    \
    X(SCRIPT_PUT)                                                                                                      \
    X(SCRIPT_ACTIVATE)                                                                                                 \
    X(SCRIPT_RENAME)                                                                                                   \
    X(SCRIPT_DELETE)                                                                                                   \
    X(SCRIPT_LIST)                                                                                                     \
    X(SCRIPT)                                                                                                          \
    X(QUEUE_TAKE)                                                                                                      \
    X(LIST_MEMBERS)                                                                                                    \
    X(LIST_PROGRESS)                                                                                                   \
    X(QUEUE_BODY)                                                                                                      \
    X(QUEUE_REPORT)

enum method {
#define METHOD_ENUM(NAME, name, number, req, rep) METHOD_##NAME = number,
    METHOD_WRITE_LIST(METHOD_ENUM) METHOD_READ_LIST(METHOD_ENUM)
#undef METHOD_ENUM
};

#define METHOD_WRITE_MAX 127
#define METHOD_MAX 225

struct ProtobufCMessageDescriptor;

/* What a method's payloads are; NULL fields mean an empty payload. */
struct method_info {
    enum method method;
    const char *name; /* "deliver" */
    int write;
    const struct ProtobufCMessageDescriptor *request;
    const struct ProtobufCMessageDescriptor *reply;
};

/* NULL for a number that no method has (it may come from the wire). */
const struct method_info *method_info(unsigned number);
/* Whether frontends may call it. */
int method_for_frontends(unsigned number);
