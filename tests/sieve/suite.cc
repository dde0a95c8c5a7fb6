#include "tests/sieve/suite.h"

extern "C" {
#include "frontend/sieve/engine/sieve_flags.h"
#include "proto/base/scope.h"
}

#include "tests/sieve/world.h"

namespace
{

enum class Verdict { PASSED, PARTLY, FAILED };

struct Suite {
    World world;
    sieve_dialect dialect = {};
    Report report = {};
    unsigned n_tests = 0;

    std::string test = {}; // the name of the one that runs
    Verdict verdict = Verdict::PASSED;
    bool in_test = false;

    std::string program = {}; // of the last test_script_compile
    std::map<std::string, std::string> saved = {};
    std::string error = {};  // of the last compilation, run or execution; Pillarbox stops at the first one
    uint32_t error_line = 0; // of the last test_error that had an error to look at

    // What test_script_run has run. While there is nothing, the result is that of the .svtest script itself.
    std::list<std::string> programs = {};
    std::vector<sieve_script> chain = {};
    struct arena memory = {};
    sieve_result result = {};
    uint32_t n_executed = 0;
};

Suite &suite_of(const sieve_call *call)
{
    return *static_cast<Suite *>(sieve_dialect_user(call));
}

std::string argument(const sieve_call *call, int position)
{
    return text_of(call->positions[position].text);
}

void note(sieve_call *call, const std::string &text)
{
    Suite &s = suite_of(call);
    s.report.notes.push_back("line " + std::to_string(call->line) + (s.in_test ? " in \"" + s.test + "\"" : "") + ": " +
                             text);
}

// --- tests and their verdicts ---

enum err run_test(sieve_call *call)
{
    Suite &s = suite_of(call);
    s.test = argument(call, 0);
    s.verdict = Verdict::PASSED;
    s.error_line = 0;
    s.in_test = true;
    bool go_on;
    enum err e = sieve_block_run(call, &go_on);
    s.in_test = false;
    s.n_tests++;
    Counts &t = s.report.tests;
    (e != OK || s.verdict == Verdict::FAILED ? t.failed : s.verdict == Verdict::PARTLY ? t.partly : t.passed)++;
    return e;
}

// Whether test_error was the last test before the call.
bool follows_test_error(const sieve_call *call)
{
    const Suite &s = suite_of(call);
    return s.error_line != 0 && s.world.traced_before == s.error_line;
}

enum err run_fail(sieve_call *call)
{
    Suite &s = suite_of(call);
    if (s.in_test && follows_test_error(call)) {
        note(call, "errors differ: " + argument(call, 0) + " [" + s.error + "]");
        s.verdict = std::max(s.verdict, Verdict::PARTLY);
        return OK;
    }
    note(call, "FAILED: " + argument(call, 0) + (s.error.empty() ? "" : " [" + s.error + "]"));
    s.verdict = Verdict::FAILED;
    s.report.broken |= !s.in_test;
    for (const sieve_call *outer = call->outer; outer != nullptr; outer = outer->outer) {
        if (outer->command->run == run_test) {
            sieve_block_leave(call, outer);
        }
    }
    return OK;
}

// Compares one of the values, by :index, or all of them.
enum err compare_list(sieve_call *call, const std::vector<std::string> &values, bool *out_result)
{
    const sieve_argument *index = sieve_tag(call, "index");
    TRY(sieve_compare_begin(call, &call->positions[0]));
    for (size_t i = 0; i < values.size(); i++) {
        if (index == nullptr || index->number == i + 1) {
            TRY(sieve_compare_value(call, slice_of(values[i])));
        }
    }
    return sieve_compare_end(call, out_result);
}

enum err test_error(sieve_call *call, bool *out_result)
{
    Suite &s = suite_of(call);
    // A script that is refused for lack of its extension has shown nothing.
    bool lacking =
        s.error.find("the extension") != std::string::npos && s.error.find("not supported") != std::string::npos;
    s.error_line = s.error.empty() || lacking ? 0 : call->line;
    return compare_list(call, std::vector<std::string>(!s.error.empty(), s.error), out_result);
}

// --- the message and the account ---

// The flags of the .svtest script become those of a message, as if it had said setflag.
enum err set_flags(sieve_call *call, const std::string &flags)
{
    struct slice text = slice_of(flags);
    sieve_call without_variable = *call;
    without_variable.positions[0] = {};
    return sieve_flags_change(&without_variable, SIEVE_FLAGS_SET, &text, 1);
}

void restart(sieve_call *call)
{
    Suite &s = suite_of(call);
    sieve_dialect_restart(call);
    s.chain.clear();
    s.n_executed = 0;
}

enum err run_set(sieve_call *call)
{
    Suite &s = suite_of(call);
    std::string name = argument(call, 0);
    if (name == "message") {
        s.world.set_message(argument(call, 1));
        restart(call);
    } else if (name.rfind("envelope.", 0) != 0 || !s.world.set_envelope(name.substr(9), argument(call, 1))) {
        note(call, "ignored: test_set " + name);
    }
    return OK;
}

enum err test_message(sieve_call *call, bool *out_result)
{
    Suite &s = suite_of(call);
    const std::vector<Mail> *list = &s.world.sent;
    if (const sieve_argument *folder = sieve_tag(call, "folder")) {
        auto found = s.world.mailboxes.find(text_of(folder->text));
        list = found == s.world.mailboxes.end() ? nullptr : &found->second;
    }
    *out_result = list != nullptr && call->positions[0].number < list->size();
    if (!*out_result) {
        return OK;
    }
    const Mail &mail = (*list)[call->positions[0].number];
    s.world.set_mail(mail);
    restart(call);
    return set_flags(call, mail.flags);
}

enum err run_message(sieve_call *call)
{
    bool found = false;
    TRY(test_message(call, &found));
    if (found) {
        return OK;
    }
    sieve_call fail = *call;
    fail.positions[0].text = slice_str("there is no such message");
    suite_of(call).error_line = 0;
    return run_fail(&fail);
}

enum err run_mailbox_create(sieve_call *call)
{
    suite_of(call).world.mailboxes[argument(call, 0)];
    return OK;
}

enum err run_metadata_set(sieve_call *call)
{
    const sieve_argument *mailbox = sieve_tag(call, "mailbox");
    suite_of(call).world.metadata[{mailbox == nullptr ? "" : text_of(mailbox->text), argument(call, 0)}] =
        argument(call, 1);
    return OK;
}

enum err run_config_set(sieve_call *call)
{
    if (!suite_of(call).world.configure(argument(call, 0), argument(call, 1))) {
        note(call, "ignored: the setting " + argument(call, 0));
    }
    return OK;
}

// Settings count at once, and nobody reads a printed result.
enum err run_nothing(sieve_call *)
{
    return OK;
}

// --- other scripts ---

enum err compile_script(sieve_call *call, struct slice name, bool *out_result)
{
    Suite &s = suite_of(call);
    std::string script;
    if (!read_file(s.world.folder + "/" + text_of(name), &script)) {
        return sieve_fail(call, "the script %.*s cannot be read", SIEVE_SHOWN(name));
    }
    s.program.clear();
    s.error = s.world.compile(script, &s.program);
    *out_result = s.error.empty();
    return OK;
}

enum err test_script_compile(sieve_call *call, bool *out_result)
{
    return compile_script(call, call->positions[0].text, out_result);
}

void add_to_chain(Suite &s)
{
    s.programs.push_back(s.program);
    s.chain.push_back({SIEVE_PERSONAL, "script", slice_of(s.programs.back())});
}

enum err run_chain(Suite &s, bool *out_result)
{
    sieve_job job = s.world.job(s.chain);
    arena_reset(&s.memory);
    TRY(sieve_dialect_run(&s.dialect, &job, &s.memory, &s.result));
    *out_result = s.result.failed == nullptr;
    s.error = *out_result ? "" : "line " + std::to_string(s.result.problem.line) + ": " + s.result.problem.text;
    return OK;
}

// With :append_result the script runs behind the earlier ones, as a global script does.
enum err test_script_run(sieve_call *call, bool *out_result)
{
    Suite &s = suite_of(call);
    if (s.program.empty()) {
        return sieve_fail(call, "no script is compiled");
    }
    if (!sieve_has_tag(call, "append_result")) {
        s.chain.clear();
        s.n_executed = 0;
    }
    add_to_chain(s);
    return run_chain(s, out_result);
}

enum err run_binary_save(sieve_call *call)
{
    Suite &s = suite_of(call);
    s.saved[argument(call, 0)] = s.program;
    return OK;
}

enum err run_binary_load(sieve_call *call)
{
    Suite &s = suite_of(call);
    s.program = s.saved[argument(call, 0)];
    return sieve_program_is_current(slice_of(s.program)) ? OK : sieve_fail(call, "no such program was saved");
}

// --- results ---

enum err current_result(sieve_call *call, sieve_result *out)
{
    Suite &s = suite_of(call);
    if (s.chain.empty()) {
        return sieve_dialect_result(call, out);
    }
    *out = s.result;
    return OK;
}

const char *action_name(const sieve_action &action)
{
    switch (action.kind) {
    case SIEVE_ACTION_STORE:
        return action.copy.mailbox == nullptr ? "keep" : "store";
    case SIEVE_ACTION_REDIRECT:
        return "redirect";
    case SIEVE_ACTION_GENERATED:
        return action.generated.kind == SIEVE_GENERATED_VACATION ? "vacation" : "notify";
    case SIEVE_ACTION_REJECT:
        return "reject";
    }
    return "";
}

// The implicit keep is no action to Pigeonhole.
uint32_t explicit_actions(const sieve_result &result)
{
    return result.n_actions - (result.n_actions > 0 && result.actions[result.n_actions - 1].script == nullptr);
}

enum err test_result_action(sieve_call *call, bool *out_result)
{
    sieve_result result;
    TRY(current_result(call, &result));
    std::vector<std::string> names;
    for (uint32_t i = 0; i < explicit_actions(result); i++) {
        names.push_back(action_name(result.actions[i]));
    }
    return compare_list(call, names, out_result);
}

enum err test_result_execute(sieve_call *call, bool *out_result)
{
    Suite &s = suite_of(call);
    sieve_result result;
    TRY(current_result(call, &result));
    s.error = s.world.carry_out(result, s.n_executed);
    s.n_executed = explicit_actions(result);
    *out_result = s.error.empty();
    return OK;
}

enum err test_multiscript(sieve_call *call, bool *out_result)
{
    Suite &s = suite_of(call);
    s.chain.clear();
    s.n_executed = 0;
    for (uint32_t i = 0; i < call->positions[0].n_strings; i++) {
        TRY(compile_script(call, call->positions[0].strings[i], out_result));
        if (!*out_result) {
            s.chain.clear();
            return OK;
        }
        add_to_chain(s);
    }
    TRY(run_chain(s, out_result));
    return *out_result ? test_result_execute(call, out_result) : OK;
}

enum err run_result_reset(sieve_call *call)
{
    Suite &s = suite_of(call);
    s.world.sent.clear();
    s.world.dup_records.clear();
    s.error.clear();
    restart(call);
    return set_flags(call, "");
}

// --- the dialect ---

constexpr struct sieve_tag tag(const char *name, sieve_type type)
{
    return {name, type, SIEVE_EXT_NONE, nullptr, nullptr};
}

const struct sieve_tag index_tags[] = {tag("index", SIEVE_NUMBER), {}};
const struct sieve_tag message_tags[] = {tag("smtp", SIEVE_NOTHING), tag("folder", SIEVE_STRING), {}};
const struct sieve_tag mailbox_tags[] = {tag("mailbox", SIEVE_STRING), {}};
const struct sieve_tag reload_tags[] = {tag("extension", SIEVE_STRING), {}};
const struct sieve_tag run_tags[] = {tag("append_result", SIEVE_NOTHING), {}};

struct Row {
    const char *name;
    enum err (*run)(sieve_call *);
    enum err (*test)(sieve_call *, bool *);
    sieve_type positions[2];
    const struct sieve_tag *tags[2];
};

const Row rows[] = {
    {"test", run_test, nullptr, {SIEVE_STRING}, {}},
    {"test_binary_load", run_binary_load, nullptr, {SIEVE_STRING}, {}},
    {"test_binary_save", run_binary_save, nullptr, {SIEVE_STRING}, {}},
    {"test_config_reload", run_nothing, nullptr, {}, {reload_tags}},
    {"test_config_set", run_config_set, nullptr, {SIEVE_STRING, SIEVE_STRING}, {}},
    {"test_config_unset", run_config_set, nullptr, {SIEVE_STRING}, {}},
    {"test_error", nullptr, test_error, {SIEVE_KEYS}, {sieve_tags_match, index_tags}},
    {"test_fail", run_fail, nullptr, {SIEVE_STRING}, {}},
    {"test_imap_metadata_set", run_metadata_set, nullptr, {SIEVE_STRING, SIEVE_STRING}, {mailbox_tags}},
    {"test_mailbox_create", run_mailbox_create, nullptr, {SIEVE_STRING}, {}},
    {"test_message", nullptr, test_message, {SIEVE_NUMBER}, {message_tags}},
    {"test_message_command", run_message, nullptr, {SIEVE_NUMBER}, {message_tags}},
    {"test_multiscript", nullptr, test_multiscript, {SIEVE_STRINGS}, {}},
    {"test_result_action", nullptr, test_result_action, {SIEVE_KEYS}, {sieve_tags_match, index_tags}},
    {"test_result_execute", nullptr, test_result_execute, {}, {}},
    {"test_result_print", run_nothing, nullptr, {}, {}},
    {"test_result_reset", run_result_reset, nullptr, {}, {}},
    {"test_script_compile", nullptr, test_script_compile, {SIEVE_STRING}, {}},
    {"test_script_run", nullptr, test_script_run, {}, {run_tags}},
    {"test_set", run_set, nullptr, {SIEVE_STRING, SIEVE_STRING}, {}},
};
constexpr size_t N_ROWS = sizeof(rows) / sizeof(rows[0]);

const sieve_command *const *commands()
{
    static sieve_command all[N_ROWS];
    static const sieve_command *list[N_ROWS + 1];
    for (size_t i = 0; i < N_ROWS; i++) {
        all[i].name = rows[i].name;
        all[i].extension = SIEVE_EXT_DIALECT;
        all[i].run = rows[i].run;
        all[i].test = rows[i].test;
        all[i].block = rows[i].run == run_test ? SIEVE_BLOCK : SIEVE_NO_BLOCK;
        for (size_t k = 0; k < 2; k++) {
            all[i].tags[k] = rows[i].tags[k];
            all[i].positions[k] = {rows[i].positions[k] == SIEVE_NOTHING ? nullptr : "argument", rows[i].positions[k],
                                   false};
        }
        list[i] = &all[i];
    }
    return list;
}

struct slice read_variable(sieve_call *call, struct slice name)
{
    return slice_ieq_str(name, "path") ? slice_of(suite_of(call).world.folder) : slice_str("");
}

// For a file that does not run to its end: the lines that begin a test.
unsigned count_tests(const std::string &script)
{
    unsigned n = 0;
    for (size_t at = script.find("\ntest \""); at != std::string::npos; at = script.find("\ntest \"", at + 1)) {
        n++;
    }
    return n;
}

// test_message is both a test and a command, but a descriptor is only one of them. So the command is renamed.
std::string with_message_commands(std::string script)
{
    const std::string name = "test_message";
    for (size_t at = script.find(name + " "); at != std::string::npos; at = script.find(name + " ", at + 1)) {
        size_t end = script.find_first_of(";,)\n", at);
        if (end != std::string::npos && script[end] == ';' && script.find(" {", at) > end) {
            script.insert(at + name.size(), "_command");
        }
    }
    return script;
}

// Pigeonhole lets a script send from any address. Here the account gets those that the file names as authors.
std::string lines_with_authors(const std::string &script)
{
    std::string lines;
    for (const char *sign : {":from \"", "set \"from\""}) {
        for (size_t at = script.find(sign); at != std::string::npos; at = script.find(sign, at + 1)) {
            lines += script.substr(at, script.find('\n', at) - at);
        }
    }
    return lines;
}

// Gives "", or why the file has not run to its end.
std::string run_file(Suite &s, const std::string &script)
{
    s.world.identities = lines_with_authors(script);
    std::string program;
    std::string error = s.world.compile(with_message_commands(script), &program);
    if (!error.empty()) {
        return "does not compile: " + error;
    }
    std::vector<sieve_script> scripts = {{SIEVE_PERSONAL, "svtest", slice_of(program)}};
    sieve_job job = s.world.job(scripts);
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    sieve_result result;
    enum err e = sieve_dialect_run(&s.dialect, &job, &arena, &result);
    if (e != OK) {
        return std::string("stopped: ") + err_text(e);
    }
    return result.failed == nullptr
               ? ""
               : "stopped: line " + std::to_string(result.problem.line) + ": " + result.problem.text;
}

} // namespace

Report run_suite(const std::string &path)
{
    Suite s = {World(path.substr(0, path.rfind('/')), &s.dialect)};
    s.dialect = {"vnd.dovecot.testsuite", commands(), "tst", read_variable, &s};
    arena_init(&s.memory, SIEVE_ARENA_BYTES);
    std::string script;
    std::string error = read_file(path, &script) ? run_file(s, script) : "cannot be read";
    arena_fini(&s.memory);
    if (!error.empty()) {
        s.report.broken = true;
        s.report.notes.push_back(error);
        s.report.tests.not_run = std::max(count_tests(script), s.n_tests) - s.n_tests;
    }
    return s.report;
}
