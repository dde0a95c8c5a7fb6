extern "C" {
#include "proto/rpc/method_call.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
}

#include <gtest/gtest.h>

#include <protobuf-c/protobuf-c.h>

#include <cstring>
#include <iterator>
#include <set>
#include <sstream>
#include <string>
#include <type_traits>

namespace
{

void check_row(enum method m, const char *name, unsigned number, bool write, const char *req, const char *rep)
{
    const struct method_info *i = method_info(number);
    ASSERT_NE(nullptr, i) << name;
    EXPECT_EQ(m, i->method);
    EXPECT_STREQ(name, i->name);
    EXPECT_EQ(write, i->write);
    ASSERT_NE(nullptr, i->request) << name;
    EXPECT_STREQ(req, i->request->short_name);
    if (strcmp(rep, "NONE") == 0) {
        EXPECT_EQ(nullptr, i->reply) << name;
    } else {
        ASSERT_NE(nullptr, i->reply) << name;
        EXPECT_STREQ(rep, i->reply->short_name);
    }
}

/* The typed calls rely on the message that the reply column names, so it must be the one that the descriptor has. */
std::string reply_name(const std::string &column)
{
    if (column == "NONE") {
        return column;
    }
    const size_t begin = column.find(", ") + 2;
    return column.substr(begin, column.size() - begin - 1);
}

} // namespace

TEST(Method, EveryRowNamesTheMessagesOfTheList)
{
#define CHECK_WRITE(NAME, name, number, req, rep, ...)                                                                 \
    check_row(METHOD_##NAME, #name, number, true, #req, reply_name(#rep).c_str());
#define CHECK_READ(NAME, name, number, req, rep, ...) check_row(METHOD_##NAME, #name, number, false, #req, #rep);
    METHOD_WRITE_LIST(CHECK_WRITE)
    METHOD_READ_LIST(CHECK_READ)
}

/* A log entry has one byte for the number of its write, so reads must leave those numbers free. */
TEST(Method, WritesAndReadsKeepToTheirRanges)
{
    for (unsigned n = 0; n <= METHOD_MAX; n++) {
        const struct method_info *i = method_info(n);
        if (i != nullptr) {
            EXPECT_EQ(n <= 127 || (n >= 226 && n <= UINT8_MAX), method_is_write(n)) << n;
        }
    }
}

/* Storage reads the field through the descriptor, so the compiler cannot check it. */
TEST(Method, ARequestForANodeHasAFieldThatNamesTheNode)
{
    unsigned checked = 0;
    for (unsigned n = 0; n <= METHOD_MAX; n++) {
        if (method_has(n, METHOD_TRAIT_FOR_NODE)) {
            const auto *field = protobuf_c_message_descriptor_get_field_by_name(method_info(n)->request, "node");
            ASSERT_NE(nullptr, field) << method_info(n)->name;
            EXPECT_EQ(PROTOBUF_C_TYPE_UINT64, field->type) << method_info(n)->name;
            EXPECT_NE(PROTOBUF_C_LABEL_REPEATED, field->label) << method_info(n)->name;
            checked++;
        }
    }
    EXPECT_GT(checked, 0u);
}

TEST(Method, NumbersThatNobodyHasGiveNull)
{
    EXPECT_EQ(nullptr, method_info(0));
    EXPECT_EQ(nullptr, method_info(127));
    EXPECT_EQ(nullptr, method_info(METHOD_MAX + 1));
    EXPECT_EQ(nullptr, method_info(65535));
    EXPECT_EQ(nullptr, method_info(UINT32_MAX));
}

TEST(Method, NumbersThatNobodyHasAllowNothing)
{
    for (unsigned n : {0u, 127u, METHOD_MAX + 1u, UINT32_MAX}) {
        EXPECT_FALSE(method_is_write(n)) << n;
        EXPECT_FALSE(method_allows(n, METHOD_CALLER_FRONTEND)) << n;
        EXPECT_FALSE(method_has(n, METHOD_TRAIT_DURING_RESTORE)) << n;
    }
}

/* These were the rights in release 0.5.0. A further right needs a reason, and an entry in `gained`. */
TEST(Method, NoCallerHasGainedARightUnnoticed)
{
    const struct {
        enum method_caller caller;
        std::string released;
        std::string gained;
    } rights[] = {
        {METHOD_CALLER_FRONTEND,
         "access account append body copy credentials_set cross_copy cross_copy_end cross_copy_open "
         "cross_copy_start deliver dmarc_count dmarc_counts expunge fetch folder_changes guard_count "
         "guard_recall guard_remember last_login_set list_members list_progress locate login mailbox_create "
         "mailbox_delete mailbox_rename mailbox_subscribe mailboxes map marks metadata metadata_set move "
         "pop3_lock process_report proxy_leases queue_body queue_report queue_take quota_warn recent_claim "
         "report_done resolve rights rights_set script script_activate script_delete script_list script_put "
         "script_rename search select send send_count send_counts session_changes sessions share_pointer_set "
         "share_pointers sort_keys spam_count stage_abort stage_begin stage_chunk store subscribed suspended "
         "sync tls_count tls_counts trace_add vanished watch ",
         "copy_end "},
        {METHOD_CALLER_FRONTEND_SOME, "directory_list setting_set settings ", ""},
        {METHOD_CALLER_API,
         "access account account_create account_create_many account_disable account_remove account_rename "
         "account_restore accounts alias_set alias_stage app_password_set app_passwords_only archive_status "
         "audit autoexpunge autoexpunge_plan balance credentials_set cross_copy cross_copy_open damage_names "
         "digests dir_account_add dir_account_add_many dir_account_remove dir_account_rename "
         "dir_account_restore directory_list dmarc_counts domain_prove domain_rename_set domain_set domains "
         "expunge growth guard_count guard_recall guard_remember health history index_set index_status kept "
         "last_login_set list_members locate login mailbox_create mailbox_rename mailbox_subscribe mailboxes "
         "map matches members moves namespace_set process_report queue_change queue_list queue_relays "
         "queue_status queue_switch quota_reserve quota_set remote_set removed replica resolve rights "
         "rights_set scope_revoke script script_activate script_delete script_list script_put script_rename "
         "send_count send_counts session_kick session_list setting_set settings shard shard_size "
         "share_pointer_set share_pointers status tenant_set tenants tls_counts token_set tokens trace "
         "undelete usage_records webhook_deliveries webhook_report webhook_send webhook_set webhooks ",
         ""},
        {METHOD_CALLER_API_SOME, "archive_order audit_add cross_copy_end cross_copy_start scrub send ",
         "fetch metadata metadata_set "},
        {METHOD_CALLER_MX,
         "account deliver dmarc_count guard_count guard_recall guard_remember locate mailbox_create mailboxes "
         "map marks metadata process_report quota_warn resolve script send setting_set settings share_pointers "
         "stage_abort stage_begin stage_chunk trace_add ",
         ""},
        {METHOD_CALLER_RELAY,
         "account deliver dmarc_counts list_members list_progress locate mailbox_create mailboxes map marks "
         "metadata process_report queue_body queue_report queue_take report_done resolve script search send "
         "send_count send_counts setting_set settings share_pointers stage_abort stage_begin stage_chunk "
         "tls_count tls_counts ",
         ""},
    };
    for (const auto &r : rights) {
        std::istringstream words(r.released + r.gained);
        const std::set<std::string> expected{std::istream_iterator<std::string>(words), {}};
        std::set<std::string> found;
        for (unsigned n = 0; n <= METHOD_MAX; n++) {
            if (method_allows(n, r.caller)) {
                found.insert(method_info(n)->name);
            }
        }
        EXPECT_EQ(expected, found) << r.caller;
    }
}

TEST(Method, ATypedCallAcceptsOnlyTheMessagesOfItsMethod)
{
    using Call = decltype(rpc_account);
    EXPECT_TRUE((std::is_invocable_v<Call, Pb__ReadAccount *, const Pb__ReadAccountResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadMap *, const Pb__ReadAccountResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadAccount *, const Pb__ReadMapResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadAccount *, const ProtobufCMessage **>));
    EXPECT_TRUE((std::is_invocable_v<decltype(rpc_move), Pb__OpMove *, const Pb__OpCopyResult **>));
    EXPECT_TRUE((std::is_invocable_v<decltype(rpc_domain_set), Pb__OpDomainSet *>));
    EXPECT_FALSE((std::is_invocable_v<decltype(rpc_domain_set), Pb__OpDomainSet *, std::nullptr_t>));
}

TEST(Method, ATypedCallReceivesItsReplyInTheCallersVariable)
{
    const Pb__ReadAccount request = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult answer = PB__READ_ACCOUNT_RESULT__INIT;
    const Pb__ReadAccountResult *reply = nullptr;
    const struct method_call call = rpc_account(&request, &reply);
    EXPECT_EQ(METHOD_ACCOUNT, call.method);
    EXPECT_EQ(&request.base, call.request);
    method_reply_store(call.out_reply, &answer.base);
    EXPECT_EQ(&answer, reply);
    EXPECT_EQ(&answer, method_reply_of(call));
    EXPECT_EQ(nullptr, rpc_account(&request, nullptr).out_reply);
}
