/* Requests about a remote account, for unit tests, op_fuzz and the simulator. */
#pragma once

#include <optional>
#include <string>
#include <vector>

extern "C" {
#include "proto/mail/flags.h"
#include "proto/mail/migration.h"
#include "proto/rpc/method.h"
#include "proto/schema/migration.pb-c.h"
}

#include "tests/support/packed_mail.hh"

namespace import_requests
{

constexpr uint64_t kBase = 1000000000;

struct Request {
    enum method method;
    std::string op;
    std::string body = "";
};

struct Folder {
    std::string name;
    uint32_t uidvalidity = 7;
    uint32_t uidnext = 100;
    uint64_t base = kBase;
    bool replace = false;
    uint32_t special_use = 0;
};

struct Pop3 {
    uint32_t place;
    std::string uidl;
    bool operator==(const Pop3 &other) const
    {
        return place == other.place && uidl == other.uidl;
    }
};

struct Letter {
    uint32_t uid;
    std::string raw;
    std::string record;
    uint64_t flags = 0;
    std::vector<std::string> keywords = {};
    std::optional<Pop3> pop3 = {};
    uint64_t staged_index = 0;
    uint32_t packs = 0;
    int64_t internal_s = 1500000000;
};

struct Change {
    uint32_t uid;
    bool remove = false;
    std::optional<uint64_t> flags = {};
    std::vector<std::string> keywords = {};
    std::optional<Pop3> pop3 = {};
    uint32_t estimate = 0;
};

/* The requests of one run of the importer. */
class Run
{
  public:
    explicit Run(uint64_t of, uint64_t under = 0) : account(of), freeze_id(under)
    {
    }

    Request create() const;
    Request set_source(const std::string &source) const;
    Request freeze(bool lasting = false) const;
    Request renew() const;
    Request release() const;
    Request make_local() const;
    Request back(const std::string &source = "") const;
    Request note(uint64_t bytes, const std::string &error) const;
    Request put(const Folder &f) const;
    Request change_token(const Folder &f, const std::string &bytes) const;
    Request remove(const std::string &name) const;
    Request subscribe(const std::string &name, bool on = true) const;
    Request message(uint64_t mailbox, const Letter &m, Pb__Late *of_folder = nullptr) const;
    Request late(const Folder &f, uint32_t mark, const Letter &m, const std::string &file = "") const;
    Request files(const std::string &added, const std::string &removed = "") const;
    Request change(uint64_t mailbox, const std::vector<Change> &changes) const;

    uint64_t account;
    uint64_t freeze_id;

  private:
    template <class T> static std::string pack(const T &m)
    {
        std::string bytes(protobuf_c_message_get_packed_size(&m.base), '\0');
        protobuf_c_message_pack(&m.base, reinterpret_cast<uint8_t *>(bytes.data()));
        return bytes;
    }
    static char *text(const std::string &s);
    static std::vector<char *> texts(const std::vector<std::string> &strings);
    static Pb__Pop3Entry *entry(const std::optional<Pop3> &given, Pb__Pop3Entry *out);
    Request remote_set(Pb__OpRemoteSet__Action action, const std::string &source = "", bool lasting = false) const;
    Request folder(Pb__OpImportFolder__Action action, const Folder &f, const std::string &bytes = "") const;
};

constexpr uint64_t kStoryInbox = 7;     /* the first mailbox after those of a new account */
constexpr size_t kStoryRemoteSteps = 6; /* then the account is remote, with two folders and two messages */

/* An account is made remote, imported, switched, used and sent back. Every step succeeds. */
std::vector<Request> import_story(uint64_t account, const std::string &raw, const std::string &record);

} // namespace import_requests
