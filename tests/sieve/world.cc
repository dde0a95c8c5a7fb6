#include "tests/sieve/world.h"

#include <cstdio>
#include <ctime>

extern "C" {
#include "frontend/sieve/mail/mail_address.h"
#include "frontend/sieve/sieve_notice.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
}

// The limits that Pigeonhole's scripts count on.
constexpr uint32_t ACTIONS_MAX = 32;
constexpr uint32_t REDIRECTS_MAX = 4;
// Small, so that the scripts' short bodies come in several pieces.
constexpr size_t READ_BYTES = 61;

std::string text_of(struct slice s)
{
    return std::string(s.p, s.p + s.n);
}

struct slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

bool read_file(const std::string &path, std::string *out)
{
    FILE *file = fopen(path.c_str(), "rb");
    if (file == nullptr) {
        return false;
    }
    char block[4096];
    out->clear();
    while (size_t n = fread(block, 1, sizeof(block), file)) {
        out->append(block, n);
    }
    bool whole = ferror(file) == 0;
    return fclose(file) == 0 && whole;
}

static std::string with_crlf(const std::string &text)
{
    std::string out;
    for (char c : text) {
        if (c == '\n' && (out.empty() || out.back() != '\r')) {
            out += '\r';
        }
        out += c;
    }
    return out;
}

static bool find_field(struct slice header, const char *wanted, struct slice *out_value)
{
    struct slice name, line;
    while (msg_header_next(&header, &name, out_value, &line)) {
        if (slice_ieq_str(name, wanted)) {
            return true;
        }
    }
    return false;
}

static std::string first_address(const std::string &header, const std::vector<const char *> &names,
                                 const char *otherwise)
{
    for (const char *name : names) {
        SCOPED_BUF(packed, 1 << 20);
        struct slice value;
        if (!find_field(slice_of(header), name, &value) || sieve_mail_addresses_pack(value, &packed) != OK) {
            continue;
        }
        sieve_mail_addresses list = {buf_slice(&packed)};
        sieve_mail_address address;
        if (sieve_mail_address_next(&list, &address) && address.valid) {
            return text_of(address.all);
        }
    }
    return otherwise;
}

// The scripts take a dot for the separator.
static std::string mailbox_name(const std::string &name)
{
    return slice_istarts_with(slice_of(name + "."), "INBOX.") ? "INBOX" + name.substr(5) : name;
}

World::World(const std::string &folder, const sieve_dialect *dialect) : folder(folder), dialect_(dialect)
{
    message_.read = read_body;
    message_.user = this;
    host_.user = this;
    host_.script = find_script;
    host_.mailbox = find_mailbox;
    host_.metadata = find_metadata;
    host_.dup_record = find_dup_record;
    host_.identity = find_identity;
    host_.trace = note_trace;
    limits_.actions = ACTIONS_MAX;
    limits_.redirects = REDIRECTS_MAX;
    facts_.hostname = "mx.example.net";
    facts_.unique = "svtest";
    facts_.now_s = time(nullptr);
    facts_.remote_host = facts_.remote_ip = facts_.flags = facts_.cause = facts_.mailbox = facts_.changed_flags = "";
    set_message("From: sender@example.com\nTo: recipient@example.org\nSubject: Hello\n\nHello\n");
}

void World::point_facts()
{
    facts_.from = from_.c_str();
    facts_.to = to_.c_str();
    facts_.login = login_.c_str();
    facts_.owner = owner_.empty() ? to_.c_str() : owner_.c_str();
}

void World::set_mail(const Mail &mail)
{
    std::string text = with_crlf(mail.text);
    size_t empty_line = ("\r\n" + text).find("\r\n\r\n");
    message_.has_body = empty_line != std::string::npos;
    header_ = text.substr(0, empty_line);
    body_ = message_.has_body ? text.substr(empty_line + 2) : "";
    message_.header = slice_of(header_);
    message_.body_bytes = body_.size();
    from_ = mail.from;
    to_ = mail.to;
    point_facts();
}

void World::set_message(const std::string &text)
{
    set_mail({text, "", "", ""});
    from_ = first_address(header_, {"Return-Path", "Sender", "From"}, "sender@example.com");
    to_ = first_address(header_, {"Envelope-To", "To"}, "recipient@example.org");
    point_facts();
}

bool World::set_envelope(const std::string &part, const std::string &path)
{
    smtp_path parsed;
    struct slice rest;
    bool valid = smtp_path_parse(slice_of(path), true, &parsed, &rest) == OK && rest.n == 0;
    std::string *target = part == "from" ? &from_ : part == "to" ? &to_ : part == "auth" ? &login_ : nullptr;
    if (target == nullptr) {
        return false;
    }
    *target = valid ? parsed.mailbox : path;
    point_facts();
    return true;
}

bool World::configure(const std::string &name, const std::string &value)
{
    uint64_t number;
    if (name == "sieve_user_email") {
        owner_ = value;
        point_facts();
        return true;
    }
    if (name == "sieve_notify_max_notifications" && slice_u64(slice_of(value), &number) == OK) {
        limits_.notifications = (uint32_t)number;
        return true;
    }
    return false;
}

std::string World::compile(const std::string &script, std::string *out_program) const
{
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    sieve_problem problem = {};
    enum err e = sieve_dialect_compile(dialect_, slice_of(script), &program, &problem);
    if (e == ERR_INVAL) {
        return "line " + std::to_string(problem.line) + ": " + problem.text;
    }
    *out_program = text_of(buf_slice(&program));
    return e == OK ? "" : err_text(e);
}

sieve_job World::job(const std::vector<sieve_script> &scripts) const
{
    return {scripts.data(), (uint32_t)scripts.size(), &message_, &facts_, &host_, &limits_};
}

std::string World::with_header(struct slice fields) const
{
    return text_of(fields) + (message_.has_body ? "\r\n" + body_ : "");
}

std::string World::store(const sieve_copy &copy, const std::string &text)
{
    std::string name = copy.mailbox == nullptr ? "INBOX" : mailbox_name(copy.mailbox);
    if (!copy.create && mailboxes.count(name) == 0) {
        return "there is no mailbox " + name;
    }
    mailboxes[name].push_back({text, from_, to_, copy.flags == nullptr ? "" : copy.flags});
    return "";
}

std::string World::send(const sieve_generated &generated)
{
    if (generated.once.seconds > 0 && !dup_records.insert(text_of(generated.once.key)).second) {
        return "";
    }
    for (uint32_t i = 0; i < generated.n_to; i++) {
        sent.push_back({text_of(generated.text), generated.reverse_path, generated.to[i], ""});
    }
    return generated.fcc == nullptr ? "" : store(*generated.fcc, text_of(generated.text));
}

std::string World::refuse(const sieve_action &reject)
{
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    sieve_generated generated;
    enum err e = sieve_notice_refusal(&facts_, &message_, &reject, &arena, &generated);
    if (e == ERR_NOTFOUND) {
        return "";
    }
    return e == OK ? send(generated) : err_text(e);
}

std::string World::carry_out(const sieve_action &action)
{
    switch (action.kind) {
    case SIEVE_ACTION_STORE:
        return store(action.copy, with_header(action.header));
    case SIEVE_ACTION_REDIRECT:
        sent.push_back({SIEVE_REDIRECTED_FIELD ": " + std::string(facts_.owner) + "\r\n" + with_header(action.header),
                        from_, action.to.address, ""});
        return "";
    case SIEVE_ACTION_GENERATED:
        return send(action.generated);
    case SIEVE_ACTION_REJECT:
        return refuse(action);
    }
    return "an unknown action";
}

std::string World::carry_out(const sieve_result &result, uint32_t first_action)
{
    for (uint32_t i = first_action; i < result.n_actions; i++) {
        std::string error = carry_out(result.actions[i]);
        if (!error.empty()) {
            return error + store(sieve_copy{}, with_header(message_.header));
        }
    }
    for (uint32_t i = 0; i < result.n_dup_records; i++) {
        dup_records.insert(text_of(result.dup_records[i].key));
    }
    return "";
}

enum err World::read_body(void *user, uint64_t offset, struct buf *, struct slice *out)
{
    *out = slice_sub(slice_of(static_cast<World *>(user)->body_), offset, offset + READ_BYTES);
    return OK;
}

// A script that does not compile gives an empty program, which is a problem of the run.
enum err World::find_script(void *user, sieve_location location, struct slice name, struct slice *out)
{
    World *world = static_cast<World *>(user);
    std::string path =
        world->folder + (location == SIEVE_GLOBAL ? "/included-global/" : "/included/") + text_of(name) + ".sieve";
    std::string script;
    if (!read_file(path, &script)) {
        return ERR_NOTFOUND;
    }
    world->compile(script, &world->included_.emplace_back());
    *out = slice_of(world->included_.back());
    return OK;
}

enum err World::find_mailbox(void *user, sieve_mailbox_by by, struct slice text, sieve_mailbox *out)
{
    World *world = static_cast<World *>(user);
    auto found = world->mailboxes.find(mailbox_name(text_of(text)));
    if (by != SIEVE_BY_NAME || found == world->mailboxes.end()) {
        return ERR_NOTFOUND;
    }
    *out = {found->first.c_str(), ""};
    return OK;
}

enum err World::find_metadata(void *user, struct slice mailbox, struct slice entry, struct slice *out)
{
    World *world = static_cast<World *>(user);
    auto found = world->metadata.find({mailbox_name(text_of(mailbox)), text_of(entry)});
    if (found == world->metadata.end()) {
        return ERR_NOTFOUND;
    }
    *out = slice_of(found->second);
    return OK;
}

enum err World::find_dup_record(void *user, struct slice key)
{
    return static_cast<World *>(user)->dup_records.count(text_of(key)) > 0 ? OK : ERR_NOTFOUND;
}

enum err World::find_identity(void *user, struct slice address)
{
    World *world = static_cast<World *>(user);
    bool own =
        slice_ieq(address, slice_of(world->to_)) || world->identities.find(text_of(address)) != std::string::npos;
    return own ? OK : ERR_NOTFOUND;
}

void World::note_trace(void *user, const sieve_script *, uint32_t line, struct slice)
{
    World *world = static_cast<World *>(user);
    world->traced_before = world->traced_last_;
    world->traced_last_ = line;
}
