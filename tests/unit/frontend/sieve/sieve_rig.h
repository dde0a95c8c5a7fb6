// Compiles and runs scripts over a message, with a host in memory.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "frontend/sieve/sieve.h"
}

struct SieveRig {
    struct Mailbox {
        std::string name, id, special_use;
    };

    SieveRig();
    ~SieveRig();
    SieveRig(const SieveRig &) = delete;
    SieveRig &operator=(const SieveRig &) = delete;

    // "" if the script compiles, else "LINE:COLUMN: text".
    static std::string problem_of(const std::string &script);
    // Fails the test if the script does not compile.
    static std::string program_of(const std::string &script);
    static std::string text(struct slice s);

    // The actions with "; " between them, or "discard". They read: keep, implicit keep, fileinto NAME, redirect
    // ADDRESS, reject REASON, ereject REASON, vacation TO, notify TO. Behind a copy stand " create", " use=USE" and "
    // [FLAGS]". A problem comes first, as "problem LINE: text". A failed run is its error's name.
    std::string run(const std::string &script);
    std::string run_chain(const std::vector<std::string> &scripts);
    std::string run_programs(const std::vector<std::string> &programs);
    // Runs `if TEST { discard; }` with every extension required. Fails the test on a problem.
    bool holds(const std::string &test);
    // The text with its variables expanded after these commands, with every extension required.
    std::string value_after(const std::string &commands, const std::string &expanded);
    // `require` of every extension but the old imapflags, without a line end.
    static std::string require_all();

    // What a run looks at. A bare LF in the message becomes CRLF.
    std::string message = "From: Ann <ann@example.org>\nTo: bob@example.com\nSubject: Lunch today\n\nHello\n";
    size_t piece_bytes = SIEVE_PIECE_BYTES; // of a read of the body
    sieve_facts facts;                      // from ann@example.org to bob@example.com
    sieve_limits limits = sieve_limits_default;
    size_t arena_bytes = SIEVE_ARENA_BYTES;
    std::map<std::string, std::string> personal, global; // scripts by name
    std::vector<Mailbox> mailboxes = {{"INBOX", "", ""}};
    std::map<std::pair<std::string, std::string>, std::string> metadata; // by mailbox and entry
    std::set<std::string> dup_records;
    std::set<std::string> identities = {"bob@example.com"};
    enum err host_error = OK; // what every call of the host and every read gives
    bool tracing = false;

    // What the last run has left.
    sieve_result result = {};
    std::string trace; // lines of "LINE: text\n"
    struct arena memory;
    std::string header, body;
    std::vector<std::string> programs_run;
    std::map<std::string, std::string> programs_included; // by the script's text
    std::vector<sieve_script> scripts_run;
};
