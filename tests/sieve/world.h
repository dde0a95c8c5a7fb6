// What a .svtest script sees around it: a message with its envelope, an account in memory, and the mail that was sent.
#pragma once

#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "frontend/sieve/engine/sieve_dialect.h"
}

std::string text_of(struct slice s);
struct slice slice_of(const std::string &s);
bool read_file(const std::string &path, std::string *out);

struct Mail {
    std::string text;
    std::string from, to; // the envelope
    std::string flags;
};

class World
{
  public:
    // Scripts are included from `included` and `included-global` in the folder.
    World(const std::string &folder, const sieve_dialect *dialect);
    World(const World &) = delete;

    // The envelope is taken from the header.
    void set_message(const std::string &text);
    void set_mail(const Mail &mail);
    // A path is read as SMTP reads it; one that SMTP would refuse stays as it is. False: there is no such part.
    bool set_envelope(const std::string &part, const std::string &path);
    // False: Pillarbox has nothing like this setting of Pigeonhole. An empty value unsets it.
    bool configure(const std::string &name, const std::string &value);

    // Gives "", or what is wrong.
    std::string compile(const std::string &script, std::string *out_program) const;
    sieve_job job(const std::vector<sieve_script> &scripts) const;
    // Gives "", or why an action has failed. The message is then kept.
    std::string carry_out(const sieve_result &result, uint32_t first_action);

    const std::string folder;
    std::map<std::string, std::vector<Mail>> mailboxes = {{"INBOX", {}}};
    std::map<std::pair<std::string, std::string>, std::string> metadata; // by mailbox and entry
    std::set<std::string> dup_records;
    std::vector<Mail> sent;
    std::string identities;     // a text with the further addresses that the account may send from
    uint32_t traced_before = 0; // in a command: the line of the test or command before it

  private:
    void point_facts();
    std::string with_header(struct slice fields) const;
    std::string store(const sieve_copy &copy, const std::string &text);
    std::string send(const sieve_generated &generated);
    std::string refuse(const sieve_action &reject);
    std::string carry_out(const sieve_action &action);

    static enum err read_body(void *user, uint64_t offset, struct buf *room, struct slice *out);
    static enum err find_script(void *user, sieve_location location, struct slice name, struct slice *out);
    static enum err find_mailbox(void *user, sieve_mailbox_by by, struct slice text, sieve_mailbox *out);
    static enum err find_metadata(void *user, struct slice mailbox, struct slice entry, struct slice *out);
    static enum err find_dup_record(void *user, struct slice key);
    static enum err find_identity(void *user, struct slice address);
    static void note_trace(void *user, const sieve_script *script, uint32_t line, struct slice text);

    const sieve_dialect *dialect_;
    std::string header_, body_, from_, to_, login_, owner_;
    std::list<std::string> included_;
    uint32_t traced_last_ = 0;
    sieve_message message_ = {};
    sieve_facts facts_ = {};
    sieve_host host_ = {};
    sieve_limits limits_ = sieve_limits_default;
};
