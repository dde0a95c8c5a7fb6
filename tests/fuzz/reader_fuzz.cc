/* The import's whole sessions with an old server, by IMAP, POP3 and ManageSieve. The reader keeps the promises of
 * mail_reader.h, and sends the same commands however the answers are cut.
 *
 * A line "=WORDS" of the input begins the answer to each command that has these words. IMAP's tagged response is added:
 * OK, or what follows a "~" in the answer. The linker puts this server in the place of the connection. */
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "deploy/admin/readers/protocols/protocols_reader.h"
#include "frontend/source/source.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

struct dial {
    std::string written, unread;
    size_t arrived = 0;
};

namespace
{

struct {
    std::string script, commands;
    size_t piece, bytes_left;
} server;

std::string answer_find(const std::string &command)
{
    const std::string &s = server.script;
    for (size_t at = s.find("\n="); at != s.npos; at = s.find("\n=", at + 1)) {
        const size_t end = s.find('\n', at + 1);
        if (end != s.npos && command.find(s.data() + at + 2, 0, end - at - 2) != s.npos) {
            return s.substr(end + 1, s.find("\n=", end) - end);
        }
    }
    return "";
}

std::string answer_to(const std::string &command)
{
    std::string answer = answer_find(command);
    if (command[0] != 'c') {
        return answer;
    }
    if (answer.find('~') == answer.npos) {
        answer += "~OK done\r\n";
    }
    return answer.replace(answer.find('~'), 1, command.substr(0, command.find(' ') + 1));
}

using Messages = std::set<const reader_message *>;

err body_take(void *awaited, const reader_body *body)
{
    ASSERT(static_cast<Messages *>(awaited)->erase(body->message) == 1);
    return OK;
}

err folder_read(mail_reader *r, const reader_folder *folder, buf *why)
{
    reader_list list;
    std::vector<const reader_message *> wanted;
    std::vector<reader_measure> measures;
    SCOPED_ARENA(memory, 4 << 20);
    TRY(r->ops->list(r, folder, &memory, &list, why));
    if (strcmp(folder->name, "INBOX") == 0) {
        TRY(r->ops->pop3(r, &list, &memory, why));
    }
    for (size_t i = 0; i < list.n; i++) {
        ASSERT(list.messages[i].uid > (i == 0 ? 0 : list.messages[i - 1].uid));
        wanted.push_back(&list.messages[i]);
        measures.push_back({&list.messages[i], 9, READER_END_UNKNOWN, 0, 0, {}});
    }
    Messages awaited(wanted.begin(), wanted.end());
    TRY(r->ops->bodies(r, folder, wanted.data(), wanted.size(), body_take, &awaited, why));
    ASSERT(awaited.empty());
    TRY(r->ops->measure(r, measures.data(), measures.size(), why));
    reader_right *rights;
    size_t n_rights;
    return r->ops->rights(r, folder, &memory, &rights, &n_rights, why);
}

err account_read()
{
    Pb__SourceServer address = PB__SOURCE_SERVER__INIT;
    Pb__Source source = PB__SOURCE__INIT;
    source.imap = source.pop3 = source.managesieve = &address;
    const reader_options options = {
        "a@example.test", "a", false, [](void *, reader_finding, const char *) {}, nullptr, slice_str("secret"), 1000};
    reader_account account;
    std::set<std::string> names;
    SCOPED_BUF(why, 1 << 20);
    SCOPED_ARENA(memory, 4 << 20);
    SCOPED(mail_reader_close) mail_reader *r = nullptr;
    ASSERT(protocols_reader_open(nullptr, &source, &options, &r, &why) == OK);
    TRY(r->ops->account(r, &memory, &account, &why));
    for (size_t i = 0; i < account.n_folders; i++) {
        ASSERT(names.insert(account.folders[i].name).second);
        if (!account.folders[i].noselect) {
            TRY(folder_read(r, &account.folders[i], &why));
        }
    }
    ASSERT(names.count("INBOX") == 1);
    return OK;
}

std::string transcript(const std::string &script, size_t piece)
{
    server = {script, "", piece, 128 * 1024};
    const err e = account_read();
    return server.commands + err_name(e);
}

} // namespace

extern "C" {

err __wrap_source_log_in(sources *, const Pb__Source *, const source_login *, dial **out, buf *, buf *)
{
    *out = new dial;
    return OK;
}

void __wrap_dial_free(dial *d)
{
    delete d;
}

err __wrap_dial_write(dial *d, slice bytes)
{
    d->written.append(bytes.p, bytes.p + bytes.n);
    if (!d->written.empty() && d->written.back() == '\n') {
        const std::string answer = answer_to(d->written).substr(0, server.bytes_left);
        server.bytes_left -= answer.size();
        server.commands += d->written;
        d->unread += answer;
        d->written.clear();
    }
    return OK;
}

err __wrap_dial_flush(dial *, uint64_t)
{
    return OK;
}

err __wrap_dial_read(dial *d, uint64_t)
{
    d->arrived = std::min(server.piece, d->unread.size());
    return d->arrived == 0 ? ERR_CLOSED : OK;
}

slice __wrap_dial_peek(const dial *d)
{
    return slice_make(d->unread.data(), d->arrived);
}

void __wrap_dial_consume(dial *d, size_t n)
{
    d->unread.erase(0, n);
    d->arrived -= n;
}

const char *__wrap_dial_failure(const dial *)
{
    return "closed";
}

void __wrap_backend_pause(uint64_t)
{
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string script = "\n" + std::string(data, data + size);
    ASSERT(transcript(script, SIZE_MAX) == transcript(script, size % 13 + 3));
    return 0;
}
}
