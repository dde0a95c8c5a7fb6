#include "tests/unit/frontend/sieve/sieve_rig.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace
{

struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

SieveRig &rig_of(void *user)
{
    return *static_cast<SieveRig *>(user);
}

enum err host_script(void *user, sieve_location location, struct slice name, struct slice *out)
{
    SieveRig &rig = rig_of(user);
    TRY(rig.host_error);
    const auto &scripts = location == SIEVE_GLOBAL ? rig.global : rig.personal;
    auto found = scripts.find(SieveRig::text(name));
    if (found == scripts.end()) {
        return ERR_NOTFOUND;
    }
    *out = view(rig.programs_included.at(found->second));
    return OK;
}

enum err host_mailbox(void *user, sieve_mailbox_by by, struct slice text, sieve_mailbox *out)
{
    TRY(rig_of(user).host_error);
    for (const SieveRig::Mailbox &m : rig_of(user).mailboxes) {
        const std::string &key = by == SIEVE_BY_NAME ? m.name : by == SIEVE_BY_ID ? m.id : m.special_use;
        if (slice_eq(text, view(key))) {
            *out = {m.name.c_str(), m.special_use.c_str()};
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err host_metadata(void *user, struct slice mailbox, struct slice entry, struct slice *out)
{
    SieveRig &rig = rig_of(user);
    TRY(rig.host_error);
    auto found = rig.metadata.find({SieveRig::text(mailbox), SieveRig::text(entry)});
    if (found == rig.metadata.end()) {
        return ERR_NOTFOUND;
    }
    *out = view(found->second);
    return OK;
}

enum err host_dup_record(void *user, struct slice key)
{
    TRY(rig_of(user).host_error);
    return rig_of(user).dup_records.count(SieveRig::text(key)) != 0 ? OK : ERR_NOTFOUND;
}

enum err host_identity(void *user, struct slice address)
{
    TRY(rig_of(user).host_error);
    return rig_of(user).identities.count(SieveRig::text(address)) != 0 ? OK : ERR_NOTFOUND;
}

void host_trace(void *user, const sieve_script *, uint32_t line, struct slice text)
{
    rig_of(user).trace += std::to_string(line) + ": " + SieveRig::text(text) + "\n";
}

enum err body_read(void *user, uint64_t offset, struct buf *room, struct slice *out)
{
    SieveRig &rig = rig_of(user);
    TRY(rig.host_error);
    buf_reset(room);
    TRY(buf_append_slice(room, slice_sub(view(rig.body), offset, offset + rig.piece_bytes)));
    *out = buf_slice(room);
    return OK;
}

std::string with_crlf(const std::string &text)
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

std::string copy_in_words(const sieve_action &action)
{
    const sieve_copy &copy = action.copy;
    std::string words = action.script == nullptr ? "implicit keep" : "keep";
    if (copy.mailbox != nullptr) {
        words = std::string("fileinto ") + copy.mailbox;
    }
    words += copy.create ? " create" : "";
    words += copy.special_use[0] != '\0' ? std::string(" use=") + copy.special_use : "";
    return words + (copy.flags != nullptr ? std::string(" [") + copy.flags + "]" : "");
}

std::string action_in_words(const sieve_action &action)
{
    if (action.kind == SIEVE_ACTION_STORE) {
        return copy_in_words(action);
    }
    if (action.kind == SIEVE_ACTION_REDIRECT) {
        return std::string("redirect ") + action.to.address;
    }
    if (action.kind == SIEVE_ACTION_REJECT) {
        return (action.ereject ? "ereject " : "reject ") + SieveRig::text(action.reason);
    }
    std::string words = action.generated.kind == SIEVE_GENERATED_VACATION ? "vacation" : "notify";
    for (uint32_t i = 0; i < action.generated.n_to; i++) {
        words += std::string(" ") + action.generated.to[i];
    }
    return words;
}

std::string result_in_words(const sieve_result &result)
{
    std::string words;
    if (result.failed != nullptr) {
        words = "problem " + std::to_string(result.problem.line) + ": " + result.problem.text;
    }
    for (uint32_t i = 0; i < result.n_actions; i++) {
        words += (words.empty() ? "" : "; ") + action_in_words(result.actions[i]);
    }
    return words.empty() ? "discard" : words;
}

std::string compile(const std::string &script, std::string *out_program)
{
    struct buf program;
    buf_init(&program, SIEVE_PROGRAM_BYTES_MAX);
    sieve_problem problem = {};
    enum err err = sieve_compile(view(script), &program, &problem);
    *out_program = SieveRig::text(buf_slice(&program));
    buf_fini(&program);
    if (err == ERR_INVAL) {
        return std::to_string(problem.line) + ":" + std::to_string(problem.column) + ": " + problem.text;
    }
    return err == OK ? "" : err_name(err);
}

} // namespace

SieveRig::SieveRig() : facts()
{
    facts.from = "ann@example.org";
    facts.to = facts.owner = "bob@example.com";
    facts.hostname = facts.authserv_id = "mx.example.com";
    facts.remote_host = "out.example.org";
    facts.remote_ip = "192.0.2.1";
    facts.unique = "u1";
    facts.now_s = 1700000000;
    facts.login = facts.flags = facts.cause = facts.mailbox = facts.changed_flags = "";
    arena_init(&memory, arena_bytes);
}

SieveRig::~SieveRig()
{
    arena_fini(&memory);
}

std::string SieveRig::text(struct slice s)
{
    return s.n == 0 ? std::string() : std::string(reinterpret_cast<const char *>(s.p), s.n);
}

std::string SieveRig::problem_of(const std::string &script)
{
    std::string program;
    return compile(script, &program);
}

std::string SieveRig::program_of(const std::string &script)
{
    std::string program;
    EXPECT_EQ(compile(script, &program), "") << script.substr(0, 2000);
    return program;
}

std::string SieveRig::require_all()
{
    struct buf names;
    buf_init(&names, 4096);
    EXPECT_EQ(sieve_extensions_write(&names), OK);
    std::string rest = text(buf_slice(&names)) + " ", list;
    buf_fini(&names);
    for (size_t end; (end = rest.find(' ')) != std::string::npos; rest.erase(0, end + 1)) {
        if (rest.substr(0, end) != "imapflags") {
            list += (list.empty() ? "\"" : ", \"") + rest.substr(0, end) + "\"";
        }
    }
    return "require [" + list + "]; ";
}

std::string SieveRig::run(const std::string &script)
{
    return run_chain({script});
}

std::string SieveRig::run_chain(const std::vector<std::string> &scripts)
{
    std::vector<std::string> programs;
    for (const std::string &script : scripts) {
        programs.push_back(program_of(script));
    }
    return run_programs(programs);
}

std::string SieveRig::run_programs(const std::vector<std::string> &programs)
{
    for (const auto *scripts : {&personal, &global}) {
        for (const auto &named : *scripts) {
            if (programs_included.count(named.second) == 0) {
                programs_included[named.second] = program_of(named.second);
            }
        }
    }
    programs_run = programs;
    scripts_run.clear();
    for (const std::string &program : programs_run) {
        scripts_run.push_back({SIEVE_PERSONAL, "main", view(program)});
    }
    std::string whole = "\r\n" + with_crlf(message);
    size_t gap = whole.find("\r\n\r\n");
    bool has_body = gap != std::string::npos;
    header = whole.substr(2, gap);
    body = has_body ? whole.substr(gap + 4) : "";
    trace.clear();
    arena_fini(&memory);
    arena_init(&memory, arena_bytes);
    result = {};

    sieve_message read = {view(header), body.size(), has_body, body_read, this};
    sieve_host host = {this,
                       host_script,
                       host_mailbox,
                       host_metadata,
                       host_dup_record,
                       host_identity,
                       nullptr,
                       nullptr,
                       nullptr,
                       nullptr,
                       tracing ? host_trace : nullptr,
                       nullptr};
    sieve_job job = {scripts_run.data(), static_cast<uint32_t>(scripts_run.size()), &read, &facts, &host, &limits};
    enum err err = sieve_run(&job, &memory, &result);
    return err == OK ? result_in_words(result) : err_name(err);
}

bool SieveRig::holds(const std::string &test)
{
    std::string words = run(require_all() + "if " + test + " { discard; }");
    EXPECT_TRUE(words == "discard" || words.rfind("implicit keep", 0) == 0) << test << ": " << words;
    return words == "discard";
}

std::string SieveRig::value_after(const std::string &commands, const std::string &expanded)
{
    std::string words = run(require_all() + commands + "\nreject \"" + expanded + "\";");
    for (uint32_t i = 0; i < result.n_actions; i++) {
        if (result.actions[i].kind == SIEVE_ACTION_REJECT) {
            return text(result.actions[i].reason);
        }
    }
    return words;
}
