/* The queue's operations as plain values, and their packed requests. */
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "proto/mail/queue.h"
#include "proto/schema/queue.pb-c.h"
}

namespace queue_requests
{

constexpr uint64_t kRelay = 7;
constexpr uint32_t kLeaseMs = 300000;
constexpr uint32_t kHourMs = 3600000;
constexpr uint32_t kDayMs = 24 * kHourMs;

constexpr auto kDelivered = PB__QUEUE_OUTCOME__RESULT__DELIVERED;
constexpr auto kFailed = PB__QUEUE_OUTCOME__RESULT__FAILED;
constexpr auto kDeferred = PB__QUEUE_OUTCOME__RESULT__DEFERRED;

struct Ref {
    uint64_t account;
    uint64_t email;
    uint32_t parcel;
    uint32_t attempt;
};

/* A QueueMail. */
struct TestMail {
    uint64_t account;
    std::vector<std::vector<std::string>> parcels = {}; /* their addresses */
    uint32_t notify = 0;
    uint32_t flags = 0;
    uint32_t shard = 0;
    int32_t priority = 0;
    uint32_t recipients_hour = 0;
    uint32_t failed_percent = 0;
    uint64_t release_ms = 0;
    uint64_t deliver_by_ms = 0;
    std::string from = "alice@example.test";
    std::string prefix = "";
    std::string hold = "";
    std::string hold_account = "";
    std::vector<ProtobufCMessageUnknownField> unknown = {}; /* of its message */
};

struct Local {
    uint64_t account;
    std::string address;
    uint32_t shard = 0; /* not 0: it has a handoff to that shard */
    uint32_t notify = 0;
    std::string mailbox = "";
    uint64_t flags = 0;
    bool notice = false;
    bool expendable = false;
    bool member = false;
};

struct Send {
    std::vector<TestMail> mails;
    std::vector<Local> locals = {};
    std::vector<Ref> settles = {};
    std::vector<uint32_t> wait = {};
    uint64_t staged_index = 0;
    std::vector<TestMail> journal_copies = {};
};

struct Outcome {
    Pb__QueueOutcome__Result result;
    std::vector<uint32_t> rcpts;
    std::string text = "said the server";
    bool passed_dsn = false;
    std::string status = "";
    bool own_block = false;
};

struct Report {
    Ref ref;
    std::vector<Outcome> outcomes = {};
    Pb__QueueResult__What what = PB__QUEUE_RESULT__WHAT__TRIED;
    uint32_t retry_ms = 60000;
    uint64_t due_ms = 0;
    uint64_t site = 0;
    uint64_t holder = kRelay;
};

/* Owns the parts of a message until it is packed. Strings stay the caller's. */
class Parts
{
  public:
    template <class T> T *make(void (*init)(T *))
    {
        T *m = array<T>(1);
        init(m);
        return m;
    }

    /* A further element of a repeated field. */
    template <class T> T *add(T **&list, size_t &n, void (*init)(T *))
    {
        if ((n & (n - 1)) == 0) {
            T **longer = array<T *>(2 * n + 1);
            std::copy_n(list, n, longer);
            list = longer;
        }
        return list[n++] = make(init);
    }

    template <class T> T *array(size_t n)
    {
        owned_.emplace_back(new char[n * sizeof(T)]);
        return reinterpret_cast<T *>(owned_.back().get());
    }

  private:
    std::vector<std::unique_ptr<char[]>> owned_;
};

char *chars(const std::string &s);
std::string wire(const ProtobufCMessage &m);
void fill(Pb__QueueRef *out, const Ref &r);
void fill(Parts &parts, Pb__QueueParcel *out, const std::vector<std::string> &addresses, uint32_t notify);
void fill(Parts &parts, Pb__QueueMail *out, const TestMail &l);
void add_local(Parts &parts, Pb__OpSend *op, const Local &l);
std::string send_op(const Send &s, const std::string &raw, const std::string &record);
std::string begin_op(const std::vector<Ref> &refs);
std::string report_op(const Report &r);
std::string change_op(Pb__OpQueueChange__How how, const Ref &ref, const std::string &recipient = "");
std::string switch_op(uint64_t account, bool stop);

} // namespace queue_requests
