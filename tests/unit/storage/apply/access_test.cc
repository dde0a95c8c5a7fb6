/* Every read and every operation, asked for by a guest. The requests are made from the names of their fields, so a new
 * descriptor is tried without anybody adding it here. */
extern "C" {
#include "storage/apply/context/op.h"
#include "storage/method/read.h"
}

#include "tests/unit/storage/apply/rights_requests.h"

using namespace rights_requests;

namespace
{

constexpr uint64_t kOwner = 11;
constexpr uint64_t kGuest = 12;

struct Needs {
    const char *all; /* nullptr: it decides by itself, and has tests of its own */
    const char *any = "";
};

/* What RFC 4314, 4 and RFC 5464, 3.3 ask for on the folder that a request is about. A method that is open to guests
 * must have a row. */
const std::map<int, Needs> kOpen = {
    {METHOD_SELECT, {"r"}},
    {METHOD_SYNC, {"r"}},
    {METHOD_VANISHED, {"r"}},
    {METHOD_FETCH, {"r"}},
    {METHOD_BODY, {"r"}},
    {METHOD_SEARCH, {"r"}},
    {METHOD_SORT_KEYS, {"r"}},
    {METHOD_METADATA, {"l", "rswip"}},
    {METHOD_METADATA_SET, {"lw"}},
    {METHOD_RIGHTS, {"a"}},
    {METHOD_RIGHTS_SET, {"a"}},
    {METHOD_APPEND, {"i"}},
    {METHOD_STORE, {"r", "swt"}},
    {METHOD_EXPUNGE, {"re"}},
    {METHOD_COPY, {"r"}},
    {METHOD_COPY_END, {nullptr}},
    {METHOD_MOVE, {"rte"}},
    {METHOD_CROSS_COPY_START, {"r"}},
    {METHOD_CROSS_COPY_OPEN, {nullptr}},
    {METHOD_RECENT_CLAIM, {"r", "swite"}},
    {METHOD_MAILBOX_DELETE, {"x"}},
    {METHOD_MAILBOX_RENAME, {"x"}},
    {METHOD_MAILBOX_CREATE, {nullptr}},
    {METHOD_MAILBOXES, {nullptr}},
    {METHOD_FOLDER_CHANGES, {nullptr}},
    {METHOD_STAGE_BEGIN, {"i"}},
    {METHOD_STAGE_CHUNK, {nullptr}},
};

struct Descriptor {
    enum method method;
    const struct access_rule *rule;
};

std::vector<Descriptor> descriptors()
{
    std::vector<Descriptor> all;
    for (size_t i = 0; storage_op_table[i] != nullptr; i++) {
        all.push_back({storage_op_table[i]->method, &storage_op_table[i]->access});
    }
    for (size_t i = 0; storage_method_table[i] != nullptr; i++) {
        if (storage_method_table[i]->run != nullptr) {
            all.push_back({storage_method_table[i]->method, &storage_method_table[i]->access});
        }
    }
    return all;
}

/* The owner has "Secret", with a message, and "Open". */
class Account
{
  public:
    Account()
    {
        s.level = LEVEL_NOW;
        EXPECT_EQ(OK, s.create_account(kOwner));
        EXPECT_EQ(OK, s.create(kOwner, "Secret").status);
        EXPECT_EQ(OK, s.create(kOwner, "Open").status);
        EXPECT_EQ(OK, s.append(kOwner, "Secret", simple_mail(1), FLAG_DELETED).status);
        secret = s.mailbox_id(kOwner, "Secret");
    }

    Result about_secret(enum method m, const std::string &front = acting(kGuest))
    {
        return ask(m, front, kOwner, secret, "Secret");
    }

    Result about_missing(enum method m, uint64_t account = kOwner)
    {
        return ask(m, acting(kGuest), account, 999, "Nowhere");
    }

    /* Without the records of requests, and the accounts' rows, which count these. */
    std::map<std::string, std::string> content()
    {
        auto rows = s.state();
        for (auto it = rows.begin(); it != rows.end();) {
            const std::string &key = it->first;
            const bool record = key[0] == SHARD_ACCOUNTS && (key[9] == ACCOUNT_DEDUPE || key[9] == ACCOUNT_ROW);
            it = record ? rows.erase(it) : std::next(it);
        }
        return rows;
    }

    Shard s;
    uint64_t secret = 0;

  private:
    template <class T> static void put(void *message, const ProtobufCFieldDescriptor &f, T value)
    {
        memcpy(static_cast<char *>(message) + f.offset, &value, sizeof(value));
    }

    Result ask(enum method m, const std::string &front, uint64_t account, uint64_t id, const char *name)
    {
        const ProtobufCMessageDescriptor *d = method_info(m)->request;
        const std::string first = uids({1});
        std::vector<uint64_t> memory(d->sizeof_message / 8 + 1);
        protobuf_c_message_init(d, memory.data());
        for (const auto &f : std::vector<ProtobufCFieldDescriptor>(d->fields, d->fields + d->n_fields)) {
            const std::string field = f.label == PROTOBUF_C_LABEL_REPEATED ? "" : f.name;
            const bool is_folder = field == "mailbox" || field == "name" || field == "from";
            if (f.type == PROTOBUF_C_TYPE_UINT64 && (is_folder || field == "account")) {
                put(memory.data(), f, is_folder ? id : account);
            } else if (f.type == PROTOBUF_C_TYPE_STRING && is_folder) {
                put(memory.data(), f, name);
            } else if (f.type == PROTOBUF_C_TYPE_STRING && field == "to") {
                put(memory.data(), f, m == METHOD_MAILBOX_RENAME ? "Open/New" : "Open");
            } else if (f.type == PROTOBUF_C_TYPE_BYTES && field == "uids") {
                put(memory.data(), f, bin(first));
            } else if (f.type == PROTOBUF_C_TYPE_UINT32 && field == "uid") {
                put<uint32_t>(memory.data(), f, 1);
            } else if (field == "only_deleted") {
                put<protobuf_c_boolean>(memory.data(), f, true);
            }
        }
        const As as(s, front);
        const auto *request = reinterpret_cast<const ProtobufCMessage *>(memory.data());
        return method_info(m)->write ? s.apply(m, request, account) : s.read(m, request);
    }
};

void expect_same(const Result &missing, const Result &got)
{
    EXPECT_EQ(OK, got.error);
    EXPECT_STREQ(err_name(missing.status), err_name(got.status));
    EXPECT_EQ(missing.bytes + missing.attach, got.bytes + got.attach);
}

TEST(Access, the_methods_that_are_open_to_guests_are_known)
{
    for (const Descriptor &d : descriptors()) {
        EXPECT_EQ(kOpen.count(d.method) != 0, access_is_open(d.rule)) << method_info(d.method)->name;
    }
}

TEST(Access, all_others_are_refused_even_with_all_rights)
{
    Account a;
    ASSERT_EQ(OK, share(a.s, kOwner, "", kGuest, RIGHTS_ALL));
    const auto before = a.content();
    for (const Descriptor &d : descriptors()) {
        if (kOpen.count(d.method) == 0) {
            EXPECT_EQ(ERR_PERM, a.about_secret(d.method).status) << method_info(d.method)->name;
        }
    }
    EXPECT_EQ(before, a.content());
}

TEST(Access, a_folder_without_rights_answers_as_a_missing_one)
{
    for (bool has_others : {false, true}) {
        Account a;
        ASSERT_EQ(OK, share(a.s, kOwner, "Open", has_others ? kGuest : kGuest + 1, RIGHTS_ALL));
        ASSERT_EQ(OK, share(a.s, kOwner, "Secret", kGuest + 1, RIGHTS_ALL));
        const auto before = a.content();
        for (const Descriptor &d : descriptors()) {
            SCOPED_TRACE(method_info(d.method)->name);
            expect_same(a.about_missing(d.method), a.about_secret(d.method));
            if (!has_others && !d.rule->strangers) {
                expect_same(a.about_missing(d.method, 404), a.about_secret(d.method));
                EXPECT_NE(OK, a.about_secret(d.method).status);
            }
        }
        EXPECT_EQ(before, a.content());
    }
}

TEST(Access, rights_do_not_count_from_another_domain)
{
    Account a;
    ASSERT_EQ(OK, share(a.s, kOwner, "", kGuest, RIGHTS_ALL));
    ASSERT_EQ(OK, share(a.s, kOwner, "", GRANTEE_ANYONE, RIGHTS_ALL));
    const auto before = a.content();
    for (const Descriptor &d : descriptors()) {
        SCOPED_TRACE(method_info(d.method)->name);
        for (const std::string &front : {acting(kGuest, "other.test"), acting(kGuest, ""), acting(0),
                                         acting(GRANTEE_ANYONE), acting(kGuest + 1, "example.test", false)}) {
            if (!d.rule->strangers) {
                expect_same(a.about_missing(d.method, 404), a.about_secret(d.method, front));
            }
        }
    }
    EXPECT_EQ(before, a.content());
}

void try_with(enum method m, const Needs &needs, uint32_t rights)
{
    char text[RIGHTS_TEXT_BYTES];
    SCOPED_TRACE(std::string(method_info(m)->name) + " with " + rights_format(rights, false, text));
    Account a;
    ASSERT_EQ(OK, share(a.s, kOwner, "Open", kGuest, RIGHTS_ALL));
    ASSERT_EQ(OK, share(a.s, kOwner, "Secret", kGuest, rights));
    const auto before = a.content();
    const Result missing = a.about_missing(m);
    const Result got = a.about_secret(m);
    const uint32_t all = letters(needs.all);
    if ((rights & all) == all && (needs.any[0] == '\0' || (rights & letters(needs.any)) != 0)) {
        EXPECT_TRUE(got.status == OK || got.status == ERR_INVAL) << err_name(got.status); /* it may lack fields */
        return;
    }
    if ((rights & letters("lr")) != 0) {
        EXPECT_EQ(ERR_PERM, got.status);
    } else {
        expect_same(missing, got);
    }
    EXPECT_EQ(before, a.content());
}

TEST(Access, each_method_takes_exactly_its_rights)
{
    for (const auto &[method, needs] : kOpen) {
        for (uint32_t right = 1; right <= RIGHTS_ALL && needs.all != nullptr; right <<= 1) {
            try_with(static_cast<enum method>(method), needs, right);
            try_with(static_cast<enum method>(method), needs, RIGHTS_ALL & ~right);
            if (needs.any[0] != '\0') {
                try_with(static_cast<enum method>(method), needs, letters(needs.all) | right);
            }
        }
    }
}

TEST(Access, a_request_with_an_actor_needs_the_level)
{
    for (size_t i = 0; storage_op_table[i] != nullptr; i++) {
        EXPECT_GE(storage_op_level(storage_op_table[i]->method, packed_mail::view(acting(kGuest))), LEVEL_SHARES);
    }
}

} // namespace
