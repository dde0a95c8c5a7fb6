#include "tests/unit/storage/apply/import_requests.h"

namespace import_requests
{

Request Run::create() const
{
    const std::string name = "user" + std::to_string(account) + "@example.test";
    Pb__OpAccountCreate op = PB__OP_ACCOUNT_CREATE__INIT;
    op.account = account;
    op.name = text(name);
    op.source = const_cast<char *>("old");
    return {METHOD_ACCOUNT_CREATE, pack(op)};
}

Request Run::set_source(const std::string &source) const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__SET_SOURCE, source);
}

Request Run::freeze(bool lasting) const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__FREEZE, "", lasting);
}

Request Run::renew() const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__RENEW);
}

Request Run::release() const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__RELEASE);
}

Request Run::make_local() const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__MAKE_LOCAL);
}

Request Run::back(const std::string &source) const
{
    return remote_set(PB__OP_REMOTE_SET__ACTION__BACK, source);
}

Request Run::note(uint64_t bytes, const std::string &error) const
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    op.account = account;
    op.run_bytes = bytes;
    op.run_error = text(error);
    return {METHOD_REMOTE_SET, pack(op)};
}

Request Run::put(const Folder &f) const
{
    return folder(PB__OP_IMPORT_FOLDER__ACTION__PUT, f);
}

Request Run::change_token(const Folder &f, const std::string &bytes) const
{
    return folder(PB__OP_IMPORT_FOLDER__ACTION__CHANGE_TOKEN, f, bytes);
}

Request Run::remove(const std::string &name) const
{
    return folder(PB__OP_IMPORT_FOLDER__ACTION__REMOVE, {name});
}

Request Run::subscribe(const std::string &name, bool on) const
{
    return folder(on ? PB__OP_IMPORT_FOLDER__ACTION__SUBSCRIBE : PB__OP_IMPORT_FOLDER__ACTION__UNSUBSCRIBE, {name});
}

Request Run::message(uint64_t mailbox, const Letter &m, Pb__Late *of_folder) const
{
    const packed_mail::Form form(m.staged_index == 0 ? m.raw : "", m.record, m.packs);
    std::vector<char *> keywords = texts(m.keywords);
    Pb__OpImportMessage op = PB__OP_IMPORT_MESSAGE__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__Pop3Entry pop3;
    body.size = static_cast<uint32_t>(m.raw.size());
    body.staged_index = m.staged_index;
    op.account = account;
    op.freeze_id = freeze_id;
    op.mailbox = mailbox;
    op.uid = m.uid;
    op.body = &body;
    op.flags = m.flags;
    op.keywords = keywords.data();
    op.n_keywords = keywords.size();
    op.internal_s = m.internal_s;
    op.save_s = m.internal_s + 1;
    op.pop3 = entry(m.pop3, &pop3);
    op.late = of_folder;
    form.fill(&op);
    return {METHOD_IMPORT_MESSAGE, pack(op), form.attachment};
}

Request Run::late(const Folder &f, uint32_t mark, const Letter &m, const std::string &file) const
{
    Pb__Late of_folder = PB__LATE__INIT;
    of_folder.name = text(f.name);
    of_folder.uidvalidity = f.uidvalidity;
    of_folder.mark = mark;
    of_folder.file = {file.size(), reinterpret_cast<uint8_t *>(text(file))};
    return message(0, m, &of_folder);
}

Request Run::files(const std::string &added, const std::string &removed) const
{
    Pb__OpImportFiles op = PB__OP_IMPORT_FILES__INIT;
    op.account = account;
    op.freeze_id = freeze_id;
    op.add = {added.size(), reinterpret_cast<uint8_t *>(text(added))};
    op.remove = {removed.size(), reinterpret_cast<uint8_t *>(text(removed))};
    return {METHOD_IMPORT_FILES, pack(op)};
}

Request Run::change(uint64_t mailbox, const std::vector<Change> &changes) const
{
    struct Parts {
        Pb__ImportedChange change = PB__IMPORTED_CHANGE__INIT;
        Pb__Pop3Entry pop3;
        std::vector<char *> keywords;
    };
    std::vector<Parts> parts(changes.size());
    std::vector<Pb__ImportedChange *> list;
    for (const Change &c : changes) {
        Parts &p = parts[list.size()];
        p.keywords = texts(c.keywords);
        p.change.uid = c.uid;
        p.change.remove = c.remove;
        p.change.set_flags = c.flags.has_value();
        p.change.flags = c.flags.value_or(0);
        p.change.keywords = p.keywords.data();
        p.change.n_keywords = p.keywords.size();
        p.change.pop3 = entry(c.pop3, &p.pop3);
        p.change.estimate = c.estimate;
        list.push_back(&p.change);
    }
    Pb__OpImportChange op = PB__OP_IMPORT_CHANGE__INIT;
    op.account = account;
    op.freeze_id = freeze_id;
    op.mailbox = mailbox;
    op.changes = list.data();
    op.n_changes = list.size();
    return {METHOD_IMPORT_CHANGE, pack(op)};
}

char *Run::text(const std::string &s)
{
    return const_cast<char *>(s.c_str());
}

std::vector<char *> Run::texts(const std::vector<std::string> &strings)
{
    std::vector<char *> all;
    for (const std::string &s : strings) {
        all.push_back(text(s));
    }
    return all;
}

Pb__Pop3Entry *Run::entry(const std::optional<Pop3> &given, Pb__Pop3Entry *out)
{
    if (!given) {
        return nullptr;
    }
    pb__pop3_entry__init(out);
    out->place = given->place;
    out->uidl = pb_bytes(packed_mail::view(given->uidl));
    return out;
}

Request Run::remote_set(Pb__OpRemoteSet__Action action, const std::string &source, bool lasting) const
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    op.account = account;
    op.action = action;
    op.source = text(source);
    op.freeze_id = freeze_id;
    op.lasting = lasting;
    return {METHOD_REMOTE_SET, pack(op)};
}

Request Run::folder(Pb__OpImportFolder__Action action, const Folder &f, const std::string &bytes) const
{
    Pb__OpImportFolder op = PB__OP_IMPORT_FOLDER__INIT;
    op.account = account;
    op.freeze_id = freeze_id;
    op.action = action;
    op.name = text(f.name);
    op.uidvalidity = f.uidvalidity;
    op.uidnext = f.uidnext;
    op.base_modseq = f.base;
    op.replace = f.replace;
    op.special_use = f.special_use;
    op.change_token = pb_bytes(packed_mail::view(bytes));
    return {METHOD_IMPORT_FOLDER, pack(op)};
}

std::vector<Request> import_story(uint64_t account, const std::string &raw, const std::string &record)
{
    const Run run(account);
    const Run last(account, 5);
    Pb__OpMailboxRename rename = PB__OP_MAILBOX_RENAME__INIT;
    rename.account = account;
    rename.from = const_cast<char *>("Work");
    rename.to = const_cast<char *>("Old");
    std::string renaming(pb__op_mailbox_rename__get_packed_size(&rename), '\0');
    pb__op_mailbox_rename__pack(&rename, reinterpret_cast<uint8_t *>(renaming.data()));
    return {run.create(),
            run.put({"INBOX"}),
            run.put({"Work/a"}),
            run.message(kStoryInbox, {9, raw, record, FLAG_SEEN, {"k1"}, Pop3{1, "first"}}),
            run.message(kStoryInbox, {3, raw, record}),
            run.change_token({"INBOX"}, "stamp"),
            run.change(kStoryInbox, {{3, false, FLAG_DELETED, {"k2"}, Pop3{2, ""}}, {9, true}}),
            run.remove("Junk"),
            last.freeze(),
            last.files(std::string(IMPORT_FILE_BYTES, 'a'), std::string(IMPORT_FILE_BYTES, 'b')),
            last.make_local(),
            run.late({"New"}, 1, {4, raw, record}),
            run.late({"New"}, 0, {0, raw, record}, std::string(IMPORT_FILE_BYTES, 'c')),
            {METHOD_MAILBOX_RENAME, renaming},
            run.back(),
            run.put({"INBOX"})};
}

} // namespace import_requests
