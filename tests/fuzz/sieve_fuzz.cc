/* An input is a script, a line "====", and a message. The script is printed and must parse to the same again. Its
 * program runs on the message, with the body in large and in tiny pieces, which must decide the same. Then the program
 * runs with some of its bytes changed. An input that begins as a program does is run as one. */
#include <string>

extern "C" {
#include "frontend/sieve/sieve.h"
#include "frontend/sieve/sieve_notice.h"
#include "frontend/sieve/syntax/syntax.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"
}

namespace
{

const sieve_limits limits = {3 * 1000 * 1000, 16, 4, 4};

struct Input {
    std::string program, header, body;
    bool has_body;
    size_t piece_bytes;
    unsigned variant; /* chooses the facts */
};

struct slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

std::string text_of(struct slice s)
{
    return std::string(s.p, s.p + s.n);
}

bool is_one_line(struct slice s)
{
    return slice_find(s, '\r') == s.n && slice_find(s, '\n') == s.n && slice_find(s, 0) == s.n;
}

void check_words(struct slice text)
{
    enum utf8_stop stop;
    ASSERT(text.n > 0 && is_one_line(text) && utf8_valid_bytes(text, &stop) == text.n);
}

/* Each line ends with CRLF, and SMTP can carry it. */
void check_generated(const sieve_generated &generated)
{
    std::string text = text_of(generated.text);
    ASSERT(text.find("\r\n\r\n") != std::string::npos && text.find('\0') == std::string::npos);
    for (size_t at = 0; at < text.size();) {
        size_t end = text.find_first_of("\r\n", at);
        ASSERT(end != std::string::npos && end - at <= 998 && text.compare(end, 2, "\r\n") == 0);
        at = end + 2;
    }
    ASSERT(is_one_line(slice_str(generated.reverse_path)));
    for (uint32_t i = 0; i < generated.n_to; i++) {
        check_words(slice_str(generated.to[i]));
    }
}

/* Checks the action, and gives what must not depend on the pieces. */
std::string check_action(const sieve_job &job, const sieve_action &action, struct arena *arena)
{
    sieve_generated refusal;
    switch (action.kind) {
    case SIEVE_ACTION_STORE:
        ASSERT(is_one_line(slice_str(action.copy.mailbox)) && is_one_line(slice_str(action.copy.flags)));
        return "store " + text_of(slice_str(action.copy.mailbox)) + text_of(action.header);
    case SIEVE_ACTION_REDIRECT:
        check_words(slice_str(action.to.address));
        return std::string("redirect ") + action.to.address;
    case SIEVE_ACTION_GENERATED:
        check_generated(action.generated);
        return "letter " + text_of(action.generated.text);
    case SIEVE_ACTION_REJECT:
        if (sieve_notice_refusal(job.facts, job.message, &action, arena, &refusal) == OK) {
            check_generated(refusal);
        }
        return "reject " + text_of(action.reason);
    }
    ASSERT(false);
    return "";
}

/* Names of an even length are there. The script "self" is the one that runs. */
sieve_host host_of(Input *input)
{
    sieve_host host = {};
    host.user = input;
    host.script = [](void *user, sieve_location, struct slice name, struct slice *out) {
        *out = slice_of(static_cast<Input *>(user)->program);
        return slice_eq_str(name, "self") ? OK : ERR_NOTFOUND;
    };
    host.mailbox = [](void *, sieve_mailbox_by, struct slice text, sieve_mailbox *out) {
        *out = {"Junk", "\\Junk"};
        return text.n % 2 == 0 ? OK : ERR_NOTFOUND;
    };
    host.metadata = [](void *, struct slice, struct slice entry, struct slice *out) {
        *out = slice_str("value");
        return entry.n % 2 == 0 ? OK : ERR_NOTFOUND;
    };
    host.dup_record = host.identity = [](void *, struct slice text) { return text.n % 2 == 0 ? OK : ERR_NOTFOUND; };
    if (input->variant % 4 == 1) {
        host.trace = [](void *, const sieve_script *, uint32_t, struct slice text) { check_words(text); };
    }
    return host;
}

sieve_facts facts_of(const Input &input)
{
    sieve_facts facts = {};
    facts.occasion = input.variant % 8 == 6   ? SIEVE_AT_IMAP_EVENT
                     : input.variant % 8 == 7 ? SIEVE_AT_IMAP_FILTER
                                              : SIEVE_AT_DELIVERY;
    facts.from = "ann@example.org";
    facts.to = "bob+detail@example.com";
    facts.owner = "bob@example.com";
    facts.hostname = facts.authserv_id = "mx.example.com";
    facts.unique = "fuzz";
    facts.now_s = 1700000000;
    facts.login = facts.remote_host = facts.remote_ip = facts.flags = facts.cause = facts.mailbox =
        facts.changed_flags = "";
    return facts;
}

enum err read_body(void *user, uint64_t offset, struct buf *, struct slice *out)
{
    const Input *input = static_cast<Input *>(user);
    *out = slice_sub(slice_of(input->body), offset, offset + input->piece_bytes);
    return OK;
}

/* Gives the actions, or "" after a problem. */
std::string run(Input input, size_t piece_bytes)
{
    input.piece_bytes = piece_bytes;
    const sieve_message message = {slice_of(input.header), input.body.size(), input.has_body, read_body, &input, {}};
    const sieve_script script = {SIEVE_PERSONAL, "fuzz", slice_of(input.program)};
    const sieve_script scripts[] = {script, script};
    const sieve_facts facts = facts_of(input);
    const sieve_host host = host_of(&input);
    const sieve_job job = {scripts, input.variant % 8 == 2 ? 2u : 1u, &message, &facts, &host, &limits};
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    sieve_result result;
    ASSERT(sieve_run(&job, &arena, &result) == OK);
    std::string actions = "actions: ";
    for (uint32_t i = 0; i < result.n_actions; i++) {
        actions += check_action(job, result.actions[i], &arena);
    }
    if (result.failed == nullptr) {
        return actions;
    }
    check_words(slice_str(result.problem.text));
    /* A problem loses no message. */
    ASSERT(result.n_actions > 0 && result.actions[result.n_actions - 1].kind == SIEVE_ACTION_STORE);
    sieve_generated notice;
    if (sieve_notice_problem(&facts, &message, result.failed, &result.problem, {}, &arena, &notice) == OK) {
        check_generated(notice);
    }
    return "";
}

bool print(const std::string &script, std::string *out)
{
    SCOPED_ARENA(arena, 64 << 20);
    SCOPED_BUF(printed, 64 << 20);
    sieve_node *commands;
    sieve_problem problem;
    if (sieve_parse(
            slice_of(script), [] {}, &arena, &commands, &problem) != OK) {
        return false;
    }
    ASSERT(sieve_print(commands, &printed) == OK);
    *out = text_of(buf_slice(&printed));
    return true;
}

bool compile(const std::string &script, std::string *out)
{
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    sieve_problem problem;
    enum err e = sieve_compile(slice_of(script), &program, &problem);
    if (e != OK) {
        ASSERT(e == ERR_INVAL && problem.line > 0 && problem.column > 0);
        check_words(slice_str(problem.text));
        return false;
    }
    ASSERT(sieve_program_is_current(buf_slice(&program)));
    bool redirects;
    ASSERT(sieve_program_may_only_redirect(buf_slice(&program), &redirects) != ERR_CORRUPT);
    const auto ignore = [](void *, const sieve_send *) { return OK; };
    ASSERT(sieve_program_sends(buf_slice(&program), ignore, nullptr) != ERR_CORRUPT);
    *out = text_of(buf_slice(&program));
    return true;
}

void set_message(Input *input, const std::string &text)
{
    std::string message;
    for (char c : text) {
        message += c == '\n' ? "\r\n" : std::string(1, c);
    }
    size_t empty_line = ("\r\n" + message).find("\r\n\r\n");
    input->has_body = empty_line != std::string::npos;
    input->header = input->has_body ? message.substr(0, empty_line) : message + "X: y\r\n";
    input->body = input->has_body ? message.substr(empty_line + 2) : "";
}

/* The message's last bytes say which bytes change, and to what. */
void damage(std::string *program, const std::string &text)
{
    for (size_t end = text.size(), n = 0; end >= 3 && n <= text.size() % 3; end -= 3, n++) {
        size_t at = (uint8_t)text[end - 3] * 256u + (uint8_t)text[end - 2];
        (*program)[at % program->size()] = text[end - 1];
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string all(data, data + size);
    const size_t line = all.find("\n====\n");
    const std::string script = all.substr(0, line);
    const std::string text = line == std::string::npos ? "To: bob@example.com\n\nHello\n" : all.substr(line + 6);
    Input input = {};
    input.variant = (unsigned)size;
    set_message(&input, text);

    if (script.compare(0, 2, "Sv") == 0) {
        /* The magic bytes of this release, so that the corpus outlives it. */
        ASSERT(compile("", &input.program));
        input.program = input.program.substr(0, 4) + script.substr(std::min<size_t>(4, script.size()));
        run(input, SIEVE_PIECE_BYTES);
        return 0;
    }

    std::string printed, again;
    const bool compiles = compile(script, &input.program);
    if (!print(script, &printed)) {
        ASSERT(!compiles);
        return 0;
    }
    ASSERT(print(printed, &again) && printed == again);
    ASSERT(printed.size() > SIEVE_SCRIPT_BYTES_MAX || compile(printed, &again) == compiles);
    if (!compiles) {
        return 0;
    }
    const std::string whole = run(input, SIEVE_PIECE_BYTES);
    const std::string in_pieces = run(input, 1 + size % 5);
    /* Small pieces take more steps, so only one of the runs may have a problem. */
    ASSERT(whole == in_pieces || whole.empty() || in_pieces.empty());
    damage(&input.program, text);
    run(input, SIEVE_PIECE_BYTES);
    return 0;
}
