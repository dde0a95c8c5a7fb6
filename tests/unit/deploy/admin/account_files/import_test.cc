extern "C" {
#include "deploy/admin/account_files/import.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "deploy/admin/account_files/export.h"
#include "deploy/admin/account_files/typo.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

using namespace std::string_literals;

namespace
{
const std::string hash = "{SSHA}yXjoY7kew4Ay7Z+lgIvOKvWbqxI87BaL";

struct File {
    struct import_set set;
    enum err result;
    explicit File(const std::string &text, struct import_options options = {}, uint64_t fail_nth = 0)
    {
        SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
        EXPECT_EQ(buf_append(&file, text.data(), text.size()), OK);
        import_set_init(&set, &options);
        mem_fail_nth(fail_nth);
        result = import_read(&set, &file);
        import_messages_sort(&set);
    }
    ~File()
    {
        import_set_fini(&set);
    }
    /* A line for each good entry. */
    std::string entries() const
    {
        std::string out;
        for (size_t i = 0; i < set.n_entries; i++) {
            const struct import_entry *e = import_entry_at(&set, i);
            std::string line = e->address;
            line += e->password == nullptr ? "" : e->password == hash ? " HASH" : " "s + e->password;
            const struct property_value *x = e->values;
            line += x[PROPERTY_QUOTA].n > 0 ? " bytes=" + std::to_string(x[PROPERTY_QUOTA].number) : "";
            line += x[PROPERTY_MESSAGES].n > 0 ? " messages=" + std::to_string(x[PROPERTY_MESSAGES].number) : "";
            line += x[PROPERTY_DISABLED].number != 0 ? " disabled" : "";
            for (size_t k = 0; k < e->n_targets; k++) {
                line += " >"s + e->targets[k];
            }
            for (size_t k = 0; k < x[PROPERTY_LOGIN_NAMES].n; k++) {
                line += " login="s + x[PROPERTY_LOGIN_NAMES].texts[k];
            }
            out += e->bad ? "" : line + "\n";
        }
        return out;
    }
    std::string messages(bool bad) const
    {
        std::string out;
        for (size_t i = 0; i < set.n_messages; i++) {
            const struct import_message *m = import_message_at(&set, i);
            out += m->bad == bad ? std::to_string(m->line) + ": " + m->text + "\n" : "";
        }
        return out;
    }
};

std::string entries_of(const std::string &text, struct import_options options = {})
{
    File f(text, options);
    EXPECT_EQ(f.result, OK);
    EXPECT_EQ(f.messages(true), "") << text;
    return f.entries();
}

/* The file has one problem, whose message begins with the line and holds the cause. */
void expect_refused(const std::string &text, unsigned line, const std::string &cause,
                    struct import_options options = {})
{
    File f(text, options);
    std::string said = f.messages(true);
    EXPECT_EQ(f.set.n_bad, 1u) << text << "\n" << said;
    EXPECT_EQ(said.rfind(std::to_string(line) + ": ", 0), 0u) << text << "\n" << said;
    EXPECT_NE(said.find(cause), std::string::npos) << text << "\n" << said;
    EXPECT_EQ(said.find("secret"), std::string::npos) << said;
}

std::string replaced(std::string text, const std::string &from, const std::string &to)
{
    for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
        text.replace(at, from.size(), to);
    }
    return text;
}

std::string utf16(const std::string &latin1, bool little)
{
    std::string out;
    for (char c : latin1) {
        out += little ? std::string{c, '\0'} : std::string{'\0', c};
    }
    return out;
}

struct import_options with_scheme(const char *scheme)
{
    struct import_options o = {};
    o.scheme = scheme;
    return o;
}

struct import_options with_domain()
{
    struct import_options o = {};
    o.domain = "a.test";
    return o;
}

struct import_options as_staff()
{
    struct import_options o = with_scheme("PLAIN");
    o.staff = true;
    return o;
}

std::string repeated(const std::string &text, size_t times)
{
    std::string out;
    for (size_t i = 0; i < times; i++) {
        out += text;
    }
    return out;
}

const std::string clean = "address,password,quota\nal@a.test," + hash + ",1 GB\nbo@a.test,{PLAIN}pä,\n";
const std::string clean_entries = "al@a.test HASH bytes=1073741824\nbo@a.test {PLAIN}pä\n";
} // namespace

TEST(ImportTable, EverySavedFormGivesTheCleanFilesResult)
{
    const std::string latin1 = replaced(clean, "ä", "\xe4");
    for (const std::string &text : {
             clean,
             "\xef\xbb\xbf" + clean,
             latin1,
             "\xff\xfe" + utf16(latin1, true),
             "\xfe\xff" + utf16(latin1, false),
             utf16(latin1, true),
             replaced(clean, "\n", "\r\n") + "\x1a",
             replaced(clean, "\n", "\r"),
             replaced(clean, "\n", "\n,,\n\n"),
             replaced(clean, "\n", ",,\n"),
             clean.substr(0, clean.size() - 2),
             replaced(clean, ",", ";"),
             replaced(clean, ",", "\t"),
             replaced(clean, ",", " , "),
             replaced(clean, ",", "\xc2\xa0,"),
             "sep=~\n" + replaced(clean, ",", "~"),
             "\"" + replaced(replaced(clean, ",", "\",\""), "\n", "\"\n\"") + "\"",
             "Our users,,\nMade by admin@a.test, on Monday\n\n" + clean,
             "# address, password\n" + clean + "#cy@a.test,{PLAIN}x\n",
             clean + "\xef\xbb\xbf" + clean,
             replaced(clean, "address,password,quota", "E-Mail Address,PASSWORD,Mailbox_Quota"),
             replaced(clean, "al@a.test", "Al@A.Test"),
             "Quota (MB),Note,Pass,Login,Domain\n1024,\"a,\n\"\"b\"\"\"," + hash +
                 ",al,a.test\nNULL,,{PLAIN}pä,bo,a.test\n",
         }) {
        EXPECT_EQ(entries_of(text), clean_entries) << text;
    }
}

TEST(ImportTable, WhatIsPassedOverIsNamed)
{
    EXPECT_EQ(File("address,Phone,,password\nal@a.test,1,2," + hash + "\n#bo@a.test\n").messages(false),
              "0: rows that begin with # are left out: 1\n1: the column 'Phone' is ignored\n"
              "2: column 3 has no name, and is ignored\n");
    EXPECT_NE(File(replaced(clean, "ä", "\xe4")).messages(false).find("3: the file is not UTF-8"), std::string::npos);
}

TEST(ImportTable, AFileThatCannotBeReadSaysWhy)
{
    expect_refused("", 0, "empty");
    expect_refused(" \n", 0, "empty");
    expect_refused("PK\x03\x04zip", 0, "save the sheet as CSV");
    expect_refused(clean + "cy@a.test,{PLAIN}\xe4\n", 4, "not UTF-8");
    expect_refused(clean + "cy\0@a.test\n"s, 4, "NUL");
    expect_refused("al@a.test,secret\n", 0, "--columns");
    expect_refused("al@a.test\tsecret\n", 0, "the format is not clear");
    expect_refused("email,mail,password\n", 1, "'email' and 'mail' mean the same");
    expect_refused("[\n{}\n]\n", 0, "jq -c");
    struct import_options columns = {};
    columns.columns = "address,-,password";
    EXPECT_EQ(entries_of("al@a.test|x|" + hash + "\n", columns), "al@a.test HASH\n");
}

TEST(ImportTable, ABadRowSaysWhyAndHarmsNoOther)
{
    const std::pair<std::string, std::string> rows[] = {
        {"cy@a.test,{PLAIN}secret,1 GB,x", "more cells than columns"},
        {"cy@a.test,\"{PLAIN}secret", "a quote is not closed"},
        {",{PLAIN}secret", "has no address"},
        {"cy,{PLAIN}secret", "'cy' is not a valid address: it has no domain"},
        {"{PLAIN}secret,cy@a.test", "not shown"},
        {"c y@a.test,*", "a space"},
        {"c\xe2\x80\x8by@a.test,*", "cannot be seen"},
        {"cy@a..test,*", "not a valid domain name"},
        {"<cy@a.test>,*", "bracket"},
        {"@a.test,*", "catch-all"},
        {"cy@a.test,secret", "--scheme PLAIN"},
        {"cy@a.test,{SSHA}secret", "{SSHA}... is truncated or malformed"},
        {"cy@a.test,{CRAM-MD5}secret", "{CRAM-MD5}... uses a scheme that is not supported"},
        {"cy@a.test,{secret}x", "not supported"},
        {"cy@a.test,{PLAIN}secret ", "with a space"},
        {"cy@a.test,*,1.234 GB", "'1.234 GB' may have a fraction"},
        {"cy@a.test,*,1024", "'1024' has no unit"},
        {"cy@a.test,*,5.37E+09", "rounded by a spreadsheet"},
        {"cy@a.test,*,-1", "'-1' is not a number"},
        {"cy@a.test,*,1.5 B", "not a whole number"},
        {"cy@a.test,*,99999999 TB", "too large"},
    };
    for (const auto &[row, cause] : rows) {
        std::string text = replaced(clean, "bo@", row + "\nbo@");
        expect_refused(text, 3, cause);
        EXPECT_EQ(File(text).entries(), clean_entries) << row;
    }
    expect_refused("al@a.test,*\naddress,password\n", 1, "above the header");
    expect_refused("user,email,password\nal@a.test,al@b.test,*\n", 2, "two addresses");
    expect_refused("address,password,active\nal@a.test,*,maybe\n", 2, "'maybe' is neither");
}

TEST(ImportTable, TheSearchForTheHeaderReadsABoundedAmount)
{
    /* Each of these lines begins a record that runs through all the others. */
    expect_refused(repeated("a\",\"b\n", 900) + clean, 0, "no line names the columns", as_staff());
    EXPECT_EQ(entries_of(repeated("Our users, as of Monday\n", 900) + clean), clean_entries);
    EXPECT_EQ(entries_of("\"A stray quote\n" + clean + repeated("al@a.test,,\n", 30000)), clean_entries);
}

TEST(ImportTable, RowsAreNotReadAgainForEachOpenQuote)
{
    File f(clean + repeated("a\",\"b\n", 20000));
    EXPECT_TRUE(f.set.unreadable);
    EXPECT_EQ(f.messages(true).find("0: too many quotes are not closed"), 0u);
    EXPECT_LT(f.set.n_bad, 1000u);
    File strays(clean + repeated("cy@a.test,\"x\"y\n", 20000));
    EXPECT_FALSE(strays.set.unreadable);
    EXPECT_EQ(strays.set.n_bad, 20000u);
}

TEST(ImportTable, ReadingEndsAfterTheMostProblems)
{
    struct import_options options = as_staff();
    options.problems_max = 2;
    File two("E-mail\na\nb\n", options);
    ASSERT_EQ(import_messages_limit(&two.set), OK);
    EXPECT_EQ(two.messages(false), "");
    EXPECT_FALSE(two.set.unreadable);
    File many("E-mail\n" + repeated("a\n", 1000), options);
    ASSERT_EQ(import_messages_limit(&many.set), OK);
    EXPECT_EQ(many.set.n_bad, 3u);
    EXPECT_EQ(many.messages(true), replaced(two.messages(true), "'b'", "'a'"));
    EXPECT_EQ(many.messages(false), "0: only the first 2 problems are listed\n");
}

TEST(ImportTable, RowsAndColumnsCanBeSkipped)
{
    const std::string text =
        "zed@a.test,*\naddress,password,Status,email\nal@a.test,*,new\n\"bo\n\",*\ncy@a.test,*,new\n";
    const uint32_t lines[] = {1, 4, 4, 5};
    char status[] = "STATUS", fourth[] = "4", unknown[] = "5";
    char *const columns[] = {status, fourth, unknown};
    struct import_options o = {};
    o.skip_lines = lines;
    o.n_skip_lines = 3;
    o.skip_columns = columns;
    o.n_skip_columns = 2;
    EXPECT_EQ(entries_of(text, o), "al@a.test *\ncy@a.test *\n");
    EXPECT_EQ(File(text, o).messages(false),
              "1: the row is skipped\n2: the column 'Status' is ignored\n"
              "2: the column 'email' is ignored\n4: the row is skipped, and ends in line 5\n");
    expect_refused("al@a.test:" + hash, 0, "only in CSV and TSV", o);
    o.n_skip_lines = 4;
    expect_refused(text, 5, "no row begins in this line", o);
    o.n_skip_columns = 3;
    expect_refused(text, 0, "there is no column '5'", o);
}

TEST(ImportStaff, MicrosoftsListsOfAddressesGiveTheAddressAndItsAliases)
{
    for (std::string proxies : {
             "smtp:a+b@a.test+X500:/o=Org/ou=Group "
             "(F1)/cn=x@a.test+SMTP:ann@a.test+SIP:sip@a.test+smtp:ann@t.onmicrosoft.com",
             "SPO:SPO_1@SPO_2 smtp:a+b@a.test SMTP:ann@a.test",
             "\"{smtp:a+b@a.test, SMTP:ann@a.test}\"",
             "\"[\"\"smtp:a+b@a.test\"\",\"\"SMTP:ann@a.test\"\"]\"",
             "X400:C=US;A= ;P=Org;+smtp:a+b@a.test;SMTP:ann@a.test",
         }) {
        EXPECT_EQ(
            entries_of("Alias,Proxy addresses,User principal name\nnick," + proxies + ",login@a.test", as_staff()),
            "ann@a.test\na+b@a.test >ann@a.test\nlogin@a.test >ann@a.test\n")
            << proxies;
    }
    const std::string head = "mail,proxyAddresses,userPrincipalName\n";
    EXPECT_EQ(
        entries_of(head + "al@a.test,[],al@corp.local\nbo@t.onmicrosoft.com,SMTP:bo@t.onmicrosoft.com+smtp:bo@a.test,",
                   as_staff()),
        "al@a.test\nbo@a.test\n");
    File odd(head + ",,admin@t.onmicrosoft.com\nal@a.test,System.Object[],", as_staff());
    EXPECT_EQ(odd.entries() + odd.messages(false), "al@a.test\n2: 'admin@t.onmicrosoft.com' is left out, because only "
                                                   "Microsoft can receive mail for that address\n"
                                                   "3: 'System.Object[]' is not a list of addresses, and is ignored\n");
}

TEST(ImportStaff, AliasesMayStandInSeveralColumns)
{
    for (const char *text :
         {"primaryEmail,aliases,aliases.0,aliases.1\nal@a.test,2,x@a.test,y@a.test\nbo@a.test,0,,",
          "E-Mail;Alias 1;Alias 2;Alias 3\nAl <al@a.test>;x@a.test;-;y@a.test\nmailto:bo@a.test;keine",
          "E-mail,Email aliases\nal@a.test,x@a.test|y@a.test\nbo@a.test",
          "E-mail,Alias\nal@a.test,x\nal@a.test,y\nbo@a.test,bo"}) {
        EXPECT_EQ(entries_of(text, as_staff()), "al@a.test\nx@a.test >al@a.test\ny@a.test >al@a.test\nbo@a.test\n")
            << text;
    }
    EXPECT_EQ(entries_of("alias,targets\nx@a.test,al@a.test", as_staff()), "x@a.test >al@a.test\n");
}

TEST(ImportStaff, APlaceholderIsNoPasswordEvenInAColumnOfPasswords)
{
    struct import_options vouched = as_staff();
    vouched.plain_passwords = true;
    const std::string file = "E-Mail;Passwort\nal@a.test;";
    for (std::string cell : {"-", "--", "–", "n/a", "N/A", "#NV", "#N/A", "k. A.", "?", "!", "********", "NULL"}) {
        EXPECT_EQ(entries_of(file + cell, vouched), "al@a.test\n") << cell;
    }
    for (std::string cell : {"keins", "tbd", "x", "0", "xxxxxxxxxx", "[redacted]"}) {
        expect_refused(file + cell, 2, "only a placeholder", vouched);
    }
    EXPECT_EQ(
        entries_of("E-Mail;Passwort;Kontingent;Ziel\nal@a.test;Start 2027;-;n/a\nbo@a.test;*;0\ncy@a.test;{PLAIN}-",
                   vouched),
        "al@a.test {PLAIN}Start 2027\nbo@a.test * bytes=0\ncy@a.test {PLAIN}-\n");
    expect_refused("address;password\nal@a.test;#NV", 2, "spreadsheet", with_scheme("PLAIN"));
}

TEST(ImportValues, AProgramsPlaceholderIsNoPassword)
{
    for (std::string mark : {"x", "NP", "NULL", "\\N", "None", "-", "n/a", "XXXXXXXX", "[redacted]", "<hidden>"}) {
        expect_refused("al@a.test:" + mark + "::\nbo@a.test:*", 1, "only a placeholder", with_scheme("PLAIN"));
    }
    expect_refused("{\"address\":\"al@a.test\",\"password\":\"null\"}", 1, "only a placeholder", with_scheme("PLAIN"));
    EXPECT_EQ(entries_of("address,password\nal@a.test,pw\nbo@a.test,!\ncy@a.test,NULL", with_scheme("PLAIN")),
              "al@a.test {PLAIN}pw\nbo@a.test *\ncy@a.test\n");
}

TEST(ImportStaff, PlainTextIsAPasswordOnlyIfTheCallerSaysSo)
{
    struct import_options invited = as_staff();
    invited.invites = true;
    struct import_options vouched = invited;
    vouched.plain_passwords = true;
    for (std::string column : {"Passwort", "Plain password"}) {
        const std::string file = "Name;E-Mail;" + column + "\nAl;al@a.test;";
        for (std::string cell : {"ask Anna", "pendiente", "on maternity leave", "correct horse battery staple"}) {
            EXPECT_EQ(entries_of(file + cell, invited), "al@a.test\n") << cell;
            expect_refused(file + cell, 2, "--plain-passwords", as_staff());
            expect_refused(file + cell, 2, "--plain-passwords", with_scheme("PLAIN"));
            EXPECT_EQ(entries_of(file + cell, vouched), "al@a.test {PLAIN}" + cell + "\n");
            EXPECT_EQ(entries_of(file + "{PLAIN}" + cell, invited), "al@a.test {PLAIN}" + cell + "\n");
        }
    }
    File mixed("E-Mail;Passwort\nal@a.test;" + hash + "\nbo@a.test;later\ncy@a.test;later\ndi@a.test;*", invited);
    EXPECT_EQ(mixed.entries(), "al@a.test HASH\nbo@a.test\ncy@a.test\ndi@a.test\n");
    EXPECT_EQ(mixed.set.n_messages, 1u);
}

TEST(ImportStaff, OrdinaryListsAreRead)
{
    for (const char *text : {"Name;Adresse;E-Mail;Status\nAl;Hauptstr. 1;al@a.test;Elternzeit\nBo;;bo@a.test;inaktiv",
                             "Username,Address,Status\nal@a.test,Leeds,Active\nbo@a.test,1 High Street,Archived",
                             "Username,Address,suspended,archived\nal,al@a.test,False,False\nbo,bo@a.test,False,True",
                             "Name;E-Mail;Gesperrt\nVertrieb\nAl;al@a.test\nCy;-\nBo;bo@a.test;x\nSumme: 3"}) {
        EXPECT_EQ(entries_of(text, as_staff()), "al@a.test\nbo@a.test disabled\n") << text;
    }
    expect_refused("Name;E-Mail\nAl;\nBo;", 0, "no row has an address", as_staff());
    expect_refused("E-Mail;Status\nal@a.test;maybe", 2, "neither yes nor no", as_staff());
    expect_refused("Adresse;E-Mail\nal@a.test;al@b.test", 1, "mean the same", as_staff());
    File headings("Name;E-Mail\nAl;al@a.test\n" + repeated("Sales\n", 150), as_staff());
    EXPECT_EQ(headings.set.n_messages, 101u);
    EXPECT_EQ(headings.messages(false).find("0: rows without an address are left out: 150\n"), 0u);
}

TEST(ImportStaff, MacRomanIsToldFromWindows1252)
{
    const std::pair<std::string, std::string> names[] = {{"J\x9arg M\x9fller", "Jörg Müller"},
                                                         {"Ren\x8e", "René"},
                                                         {"J\xf6rg M\xfcller", "Jörg Müller"},
                                                         {"Milo\x9a \x8eiga", "Miloš Žiga"}};
    for (const auto &[bytes, name] : names) {
        File f("Name;E-Mail\n" + bytes + ";al@a.test", as_staff());
        ASSERT_EQ(f.set.n_entries, 1u);
        EXPECT_EQ(import_entry_at(&f.set, 0)->values[PROPERTY_NAME].texts[0], name);
    }
}

TEST(ImportValues, QuotasAreReadAsPeopleWriteThem)
{
    const std::pair<std::string, uint64_t> quotas[] = {{"0", 0},
                                                       {"Unlimited", 0},
                                                       {"5G", 5ULL << 30},
                                                       {"1,5 gb", 3ULL << 29},
                                                       {"0.125 GiB", 1 << 27},
                                                       {"1 024 MB", 1 << 30},
                                                       {"1,048,576 K", 1 << 30},
                                                       {"1.024,0 MB", 1 << 30},
                                                       {"2\xc2\xa0TB", 2ULL << 40},
                                                       {"100 bytes", 100}};
    for (const auto &[text, bytes] : quotas) {
        EXPECT_EQ(entries_of("address;quota\nal@a.test;" + text), "al@a.test bytes=" + std::to_string(bytes) + "\n");
    }
    struct import_options unit = {};
    unit.quota_unit = 1024;
    EXPECT_EQ(entries_of("address,quota,max messages\nal@a.test,2,2", unit), "al@a.test bytes=2048 messages=2\n");
    expect_refused("address,quota_messages\nal@a.test,2 GB", 2, "not a number of messages");
}

TEST(ImportValues, AClearPasswordIsTakenAsItIsOrRefused)
{
    auto plain = with_scheme("PLAIN");
    EXPECT_EQ(entries_of("address,password\nal@a.test,\" a,\"\"b \"\nbo@a.test,'=x\ncy@a.test,{PLAIN}1.23E+11", plain),
              "al@a.test {PLAIN} a,\"b \nbo@a.test {PLAIN}'=x\ncy@a.test {PLAIN}1.23E+11\n");
    EXPECT_EQ(entries_of("address,plain password\nal@a.test,!x"), "al@a.test {PLAIN}!x\n");
    for (const char *damaged : {"1.23E+11", "1,23457E+15", "#NAME?", "=\"007\""}) {
        expect_refused("address;password\nal@a.test;"s + damaged, 2, "spreadsheet", plain);
    }
    expect_refused("address,password\nal@a.test,{SSHA}secret", 2, "write {PLAIN} before it", plain);
    expect_refused("address,hash\nal@a.test,secret", 2, "not treated as a clear password", plain);
}

TEST(ImportRows, RowsOfOneAddressAreMergedUnlessTheyDisagree)
{
    const std::string head = "address,password,aliases,goto,active\n";
    EXPECT_EQ(entries_of(head +
                         "al@a.test,*,\"x@a.test, y@a.test\",,0\nbo@köln.test,*,x@a.test\nal@a.test,,,al@b.test,1\n"
                         "al@a.test,,,AL@b.test;al#a.test@autoreply.test\nold@a.test,,,al@a.test,0\n"),
              "al@a.test * disabled >al@b.test\nx@a.test >al@a.test >bo@xn--kln-sna.test\ny@a.test >al@a.test\n"
              "bo@xn--kln-sna.test *\nold@a.test\n");
    EXPECT_EQ(entries_of("alias,targets\nx@a.test,al@a.test"), "x@a.test >al@a.test\n");
    expect_refused(head + "al@a.test,*\nAL@a.test," + hash, 3, "another password in line 2");
    std::string many = head;
    for (int i = 0; i <= 10000; i++) {
        many += "all@a.test,,,u" + std::to_string(i) + "@a.test\n";
    }
    expect_refused(many, 10002, "more than 10000 targets");
}

TEST(ImportJson, KeysAreColumnsAndTypesAreChecked)
{
    EXPECT_EQ(entries_of(
                  "{\"Email\":\"al@a.test\",\"password\":\"{PLAIN} x\",\"quota_gb\":1.5,\"active\":false,\"id\":[]}\n\n"
                  "{\"alias\":\"x@a.test\",\"targets\":[\"al@a.test\",\"a,b@b.test\"],\"quota\":null}\n"),
              "al@a.test {PLAIN} x bytes=1610612736 disabled\nx@a.test >al@a.test >a,b@b.test\n");
    expect_refused("{\"address\":\"al@a.test\",\"password\":secret}", 1, "column");
    expect_refused("{\"address\":\"al@a.test\",\"password\":7}", 1, "'password' has the wrong type");
    expect_refused("{\"mail\":\"al@a.test\",\"mail\":\"bo@a.test\"}", 1, "twice");
}

TEST(ImportValues, ABraceIsNoHashAndALockedHashIsNoClearPassword)
{
    EXPECT_EQ(entries_of("address,plain password\nal@a.test,!{x9\nbo@a.test,\" {x9\""),
              "al@a.test {PLAIN}!{x9\nbo@a.test {PLAIN} {x9\n");
    EXPECT_EQ(entries_of("address,password\nal@a.test,!" + hash, with_scheme("PLAIN")), "al@a.test HASH disabled\n");
}

TEST(ImportValues, StrayQuotesGiveNobodyThePasswordOfALaterRow)
{
    expect_refused("address,name,password\nal@a.test,\"Al,*\nbo@a.test,Bo\"," + hash, 2, "closed only in a later row");
    EXPECT_EQ(entries_of("address,name,password\nal@a.test,\"Al, or\nal@b.test\",*"), "al@a.test *\n");
}

TEST(ImportValues, AContactAddressIsNotTakenForTheAccount)
{
    expect_refused("user,domain,email,password\nal,a.test,al@b.test,*", 2, "is not in the domain 'a.test'");
    EXPECT_EQ(entries_of("user,domain,email,password\nal,A.test,al@a.test,*"), "al@a.test *\n");
}

TEST(ImportPasswd, QuotaRulesAndLocksAreRead)
{
    File f("# user, password\nal@a.test:" + hash + ":1:1:Al, Sales:/home::userdb_quota_rule=*:storage=10:messages=5 " +
               "userdb_quota_rule2=Trash:storage=+1G\nbo:" + hash + "::::::nologin=y userdb_quota_storage_size=1M\n" +
               "cy:!" + hash + "\ndi:*:1:1\n",
           with_domain());
    EXPECT_EQ(f.entries(), "al@a.test HASH bytes=10240 messages=5\nbo@a.test HASH bytes=1048576 disabled\n"
                           "cy@a.test HASH disabled\ndi@a.test *\n");
    EXPECT_EQ(f.messages(false), "2: the extra field 'userdb_quota_rule2' is ignored\n");
    expect_refused("al@a.test:x:1:1::/home", 1, "shadow");
    expect_refused("al@a.test:::::::nopassword", 1, "any password");
    expect_refused("al@a.test:*:::userdb_quota_rule=*:storage=1G", 1, "seventh colon");
    expect_refused("al@a.test:*\nsecret", 2, "not user:password");
}

TEST(ImportPasswd, ALockedHashNeverBecomesAPassword)
{
    const std::string bare = "$1$saltsalt$qjXMvbEw8oaL.CzflDtaK/";
    for (const char *scheme : {static_cast<const char *>(nullptr), "PLAIN", "CRYPT"}) {
        for (std::string lock : {"!", "!!", "*", "*LOCKED*", "*LK*", "!*", "{CRYPT}!", "!{CRYPT}", "{CRYPT}*LOCKED*"}) {
            for (std::string line : {"al@a.test:" + lock + bare + ":19000:0:99999:7:::", "al@a.test:" + lock + bare,
                                     "address,password\nal@a.test," + lock + bare}) {
                File f(line, with_scheme(scheme));
                EXPECT_EQ(f.entries() + f.messages(false), "al@a.test {MD5-CRYPT}" + bare + " disabled\n") << line;
            }
        }
        EXPECT_EQ(entries_of("al@a.test:*LK*\nbo@a.test:!!\n", with_scheme(scheme)),
                  "al@a.test * disabled\nbo@a.test *\n");
    }
    EXPECT_EQ(entries_of("al@a.test:!abJnggxhB/yWI", with_scheme("CRYPT")),
              "al@a.test {DES-CRYPT}abJnggxhB/yWI disabled\n");
    expect_refused("al@a.test:!abJnggxhB/yWI:19000:0:99999:7:::", 1, "not as clear text", with_scheme("PLAIN"));
    expect_refused("al@a.test:!!$md5$secret$secret", 1, "password", with_scheme("PLAIN"));
    expect_refused("al@a.test:x:1:1::/home:/bin/sh", 1, "shadow", with_scheme("PLAIN"));
    EXPECT_EQ(entries_of("al@a.test:!!wow\nbo@a.test:{PLAIN}!", with_scheme("PLAIN")),
              "al@a.test {PLAIN}!!wow\nbo@a.test {PLAIN}!\n");
}

TEST(ImportPasswd, AllowNetsBecomesARestrictionOrDisablesTheUser)
{
    const std::string user = "al@a.test:" + hash + "::::::";
    const std::pair<std::string, const char *> restricted[] = {
        {user + "allow_nets=10.0.0.0/8,local,[::1]/128", "10.0.0.0/8,::1/128"},
        {user + "allow_real_nets=::/0,0.0.0.0/0", "::/0,0.0.0.0/0"},
        {"address,password,active,allow_nets\nal@a.test," + hash + ",1,\"10.0.0.0/8, ::1\"", "10.0.0.0/8,::1"},
        {"{\"address\":\"al@a.test\",\"password\":\"" + hash + "\",\"allow_nets\":\"::1\"}", "::1"}};
    for (const auto &[line, networks] : restricted) {
        File f(line);
        ASSERT_EQ(f.entries() + f.messages(false), "al@a.test HASH\n") << line;
        EXPECT_STREQ(import_entry_at(&f.set, 0)->networks, networks);
    }
    for (const std::string &field :
         {"allow_real_nets="s, "allow_nets=local"s, "allow_nets=any"s, "allow_nets=::/0"s, "allow_nets=::1,office"s,
          "allow_nets=::1 allow_real_nets=10.0.0.0/8"s, "allow_nets=" + repeated("::1,", 257)}) {
        File f(user + field);
        EXPECT_EQ(f.entries(), "al@a.test HASH disabled\n") << field;
        EXPECT_NE(f.messages(false).find("allow_nets"), std::string::npos) << field;
    }
    expect_refused(user + "allow_nets=::1\n" + user + "allow_nets=::2", 2, "other allowed networks");
    expect_refused("al@a.test:*:::allow_nets=10.0.0.0/8", 1, "seventh colon");
}

TEST(ImportPasswd, AnAccountThatHasExpiredIsDisabled)
{
    EXPECT_EQ(entries_of("al@a.test:" + hash + ":19000:0:99999:7::1:\nbo@a.test:" + hash + ":19000:0:99999:7::99999:"),
              "al@a.test HASH disabled\nbo@a.test HASH\n");
}

TEST(ImportMaps, ContinuationsCatchAllsAndBareNamesAreRead)
{
    EXPECT_EQ(entries_of("b.test yes\nx@b.test al@a.test,\n# between\n\tbo  cy@c.test\n@b.test\tal\nj.doe al\n",
                         with_domain()),
              "x@b.test >al@a.test >bo@a.test >cy@c.test\n@b.test >al@a.test\nj.doe@a.test >al@a.test\n");
    EXPECT_EQ(entries_of("root: \\al, \"bo\",\n  cy@c.test\npostmaster:root\n", with_domain()),
              "root@a.test >al@a.test >bo@a.test >cy@c.test\npostmaster@a.test >root@a.test\n");
}

TEST(ImportMaps, WhatIsNoAddressIsRefusedByName)
{
    const std::pair<std::string, std::string> lines[] = {{"x: \"|/usr/bin/prog a, b\"", "a pipe"},
                                                         {"x: /dev/null", "'/dev/null' is a file"},
                                                         {"x: :include:/etc/list", "an :include:"},
                                                         {"x:", "not followed by"},
                                                         {"x: al # why", "comment"},
                                                         {"root: bo", "other targets in line 1"}};
    for (const auto &[line, cause] : lines) {
        expect_refused("root: al\n" + line, 2, cause, with_domain());
    }
    EXPECT_EQ(entries_of("@b.test @a.test"), "@b.test >@a.test\n");
    expect_refused("al@b.test @a.test", 1, "a whole domain");
    expect_refused("@b.test @a.test, al@a.test", 1, "a whole domain");
    expect_refused("/^x.*@a.test$/ al@a.test", 1, "pattern");
    expect_refused("root: al", 1, "--domain");
}

/* The items, then the lines that are bad. */
std::string list_of(import_item_kind kind, const std::string &text, struct import_options options = {})
{
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED(import_set_fini) struct import_set set;
    struct import_list list = {};
    std::string out;
    import_set_init(&set, &options);
    EXPECT_EQ(buf_append(&file, text.data(), text.size()), OK);
    EXPECT_EQ(import_list_read(&set, kind, &file, &list), OK);
    for (size_t i = 0; i < list.n; i++) {
        out += list.items[i] + " "s;
    }
    for (size_t i = 0; i < set.n_messages; i++) {
        out += import_message_at(&set, i)->bad ? std::to_string(import_message_at(&set, i)->line) + "! " : "";
    }
    return out;
}

TEST(Import, ListsAreReadAsPeopleSaveThem)
{
    const std::pair<const char *, const char *> senders[] = {
        {"Al@B.test\r\n\r\n@c.test\r\nd.test # not x@y.test\r\n", "al@b.test @c.test @d.test "},
        {"*@a.test\n*.b.test\n.c.test\nStraße@köln.test", "@a.test @b.test @c.test straße@xn--kln-sna.test "},
        {"\"Doe, Al\" <al@a.test>; Bo <mailto:bo@a.test>, 'cy@a.test'", "al@a.test bo@a.test cy@a.test "},
        {"Name,E-Mail\nAl Doe,al@a.test,2020\n", "al@a.test "},
        {"al@a.test\tREJECT write to abuse@b.test\nb.test REJECT\n", "al@a.test @b.test "},
        {"a.test\nspam\nads*@a.test\nal@\nal@*.a.test\n", "@a.test 2! 3! 4! 5! "},
        {" \n", "0! "}};
    for (const auto &[text, items] : senders) {
        EXPECT_EQ(list_of(import_item_sender, text), items) << text;
    }
    EXPECT_EQ(list_of(import_item_relayed, "Al\nBo OK\nb.test!x\n", with_domain()), "al@a.test bo@a.test 3! ");
    EXPECT_EQ(list_of(import_item_relayed, "ProxyAddresses\nSMTP:Al@a.test;smtp:bo@b.test\n", with_domain()),
              "al@a.test bo@b.test ");
}

TEST(Import, NoLineOfAnAccessTableIsInverted)
{
    const std::pair<const char *, const char *> blocked[] = {
        {"a.test\u00a0REJECT\nal@a.test OK\nb.test\tok\n", "@a.test 2! 3! "},
        {"a.test REJECT go away, or ask abuse@b.test\n  or help@b.test\nc.test 554 no\nd.test DISCARD",
         "@a.test @c.test @d.test "},
        {"a.test DUNNO\nb.test 450 later\nal@c.test REDIRECT bo@d.test\ne.test permit_mynetworks\nf.test HOLD",
         "1! 2! 3! 4! 5! "},
        {"a.test REJECT\nb.test permissive\n", "@a.test @b.test 2! "},
        {"al@a.test,allow\nwhitelist_from bo@a.test\n!cy@a.test\n\"di@a.test\";\"OK\"\ned@a.test;block",
         "ed@a.test 1! 2! 3! 4! "},
        {"al@a.test\n\tOK\n", "al@a.test 2! "},
        {"al@a.test since May\nInfo <info@a.test>\nbo@a.test first_last@a.test",
         "al@a.test info@a.test bo@a.test first_last@a.test "}};
    for (const auto &[text, items] : blocked) {
        EXPECT_EQ(list_of(import_item_sender, text), items) << text;
    }
    const std::string table = "al@a.test OK\nbo@a.test REJECT\n";
    struct import_options o = with_domain();
    EXPECT_EQ(list_of(import_item_relayed, table, o), "al@a.test 2! ");
    o.allows_senders = true;
    EXPECT_EQ(list_of(import_item_sender, table, o), "al@a.test 2! ");
    o.stored = true;
    EXPECT_EQ(list_of(import_item_sender, table, o), "al@a.test bo@a.test ");
}

TEST(Import, WithoutMemoryNothingIsHalfRead)
{
    for (const std::string &text : {replaced(clean, "ä", "\xe4"), "x@a.test al@a.test\n"s, "al@a.test:" + hash,
                                    "{\"alias\":\"x@a.test\",\"targets\":[\"al@a.test\"]}"s}) {
        const std::string whole = entries_of(text);
        bool fired = true;
        for (uint64_t nth = 1; fired && nth < 1000; nth++) {
            File f(text, {}, nth);
            fired = mem_fail_fired() != 0;
            mem_fail_nth(0);
            EXPECT_TRUE(f.result == ERR_NOMEM || f.entries() == whole) << text << nth;
        }
    }
}

TEST(Import, ALoginNameBelongsToOneUser)
{
    File f("address,password,login names\na@a.test,*,\"Web1, a%a.test\"\na@a.test,,web1;third\nb@a.test,*,WEB1\n"
           "c@a.test,*,c*d\nd@a.test,{NONE},1 2 3 4 5 6 7 8 9 10 11\ne@a.test,{NONE},\n");
    EXPECT_EQ(f.entries(), "a@a.test * login=Web1 login=a%a.test login=third\ne@a.test {NONE}\n");
    EXPECT_EQ(f.messages(true), "4: 'WEB1' is the login name of a@a.test in line 2\n"
                                "5: 'c*d' is not a valid login name: a login name must have at most 128 ASCII "
                                "characters, and must not contain * , ; or a space\n"
                                "6: d@a.test has more than 10 login names\n");
}

TEST(Import, TextsWithoutASaltAreKnown)
{
    const std::pair<std::string, bool> texts[] = {{"{PLAIN}x", true},
                                                  {"{PLAIN-MD5}9dd4e461268c8034f5c8564e155c67a6", true},
                                                  {"{CRYPT}abJnggxhB/yWI", true},
                                                  {hash, false},
                                                  {"$5$saltsalt$9Wp9Qw4Ze8Jxq5F1Z3UnS47KFhc8AqhCRyxFDa8e660", false},
                                                  {"*", false}};
    for (const auto &[text, unsalted] : texts) {
        File f("address,password\na@a.test," + text + "\n");
        ASSERT_EQ(f.messages(true), "");
        EXPECT_EQ(import_entry_at(&f.set, 0)->unsalted, unsalted) << text;
    }
}

TEST(Export, NoCellIsAFormulaAndAllComeBack)
{
    const std::string scram =
        "{SCRAM-SHA-1}4096,jtArWjU4j8fhMe2J6QUuRA==,bjtMiuha7iCJgzAy0dpUHtdDUqA=,SjXsYAjG9hd3AzHlfGi5l/to5dM=";
    File f("{\"address\":\"=1+1@a.test\",\"password\":\"" + scram +
           "\",\"quota_bytes\":5000000001,\"quota_messages\":7," +
           "\"disabled\":true}\n{\"address\":\"@a.test\",\"targets\":[\"-x@a.test\",\"'y@a.test\"]}\n");
    for (enum import_format format : {IMPORT_CSV, IMPORT_TSV, IMPORT_JSON}) {
        SCOPED_BUF(out, 4096);
        ASSERT_EQ(export_head({format, 0, false}, &out), OK);
        ASSERT_EQ(export_user({format, 0, false}, import_entry_at(&f.set, 0), &out), OK);
        ASSERT_EQ(export_alias({format, 0, false}, import_entry_at(&f.set, 1), &out), OK);
        std::string text(reinterpret_cast<const char *>(buf_slice(&out).p), out.len);
        EXPECT_EQ(entries_of(text), f.entries());
        if (format == IMPORT_CSV) {
            EXPECT_EQ(text, "address,password,quota,quota_messages,disabled,targets\n'=1+1@a.test,\"" + scram +
                                "\",5000000001B,7,yes,\n'@a.test,,,,,'-x@a.test 'y@a.test\n");
        }
    }
    SCOPED_BUF(out, 4096);
    File odd("{\"address\":\"a;=b@a.test\",\"password\":\"*\"}");
    EXPECT_EQ(export_user({IMPORT_CSV, 0, false}, import_entry_at(&odd.set, 0), &out), ERR_UNSUPPORTED);
    EXPECT_EQ(out.len, 0u);
}

TEST(ImportTypo, OneSlipIsATypoAndANumberIsNot)
{
    for (const char *slip : {"exmaple.test", "exampl.test", "example.tests", "exemple.test", "example.tes"}) {
        EXPECT_TRUE(import_is_typo(slip, "example.test")) << slip;
    }
    for (const char *other : {"example.test", "example2.test", "example.org", "sample.test"}) {
        EXPECT_FALSE(import_is_typo(other, "example.test")) << other;
    }
    EXPECT_FALSE(import_is_typo("a.test", "b.test"));
}
