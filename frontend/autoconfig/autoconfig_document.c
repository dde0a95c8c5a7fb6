#include "frontend/autoconfig/autoconfig_document.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/http/http_xml.h"
#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define OUTLOOK_BEGIN                                                                                                  \
    XML_DECLARATION "<Autodiscover "                                                                                   \
                    "xmlns=\"http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006\">\n"
#define UUID_BYTES 37

/* What each format calls a protocol. */
static const struct {
    const char *name;
    const char *mozilla; /* the element */
    const char *outlook;
    const char *apple;
} protocol_names[] = {
    [AUTOCONFIG_IMAP] = {"imap", "incomingServer", "IMAP", "EmailTypeIMAP"},
    [AUTOCONFIG_POP3] = {"pop3", "incomingServer", "POP3", "EmailTypePOP"},
    [AUTOCONFIG_SMTP] = {"smtp", "outgoingServer", "SMTP", NULL},
    [AUTOCONFIG_MANAGESIEVE] = {"managesieve", NULL, NULL, NULL},
};

/* And the two kinds of TLS, by `starttls`. */
static const struct {
    const char *mozilla;
    const char *outlook;
} tls_names[] = {{"SSL", "SSL"}, {"STARTTLS", "TLS"}};

const char *autoconfig_protocol_name(enum autoconfig_protocol protocol)
{
    return protocol_names[protocol].name;
}

static const struct autoconfig_service *service_preferred(const struct autoconfig_settings *s,
                                                          enum autoconfig_protocol protocol)
{
    for (size_t i = 0; i < s->n_services; i++) {
        if (s->services[i].protocol == protocol) {
            return &s->services[i];
        }
    }
    return NULL;
}

static const struct autoconfig_service *service_for_reading(const struct autoconfig_settings *s)
{
    const struct autoconfig_service *imap = service_preferred(s, AUTOCONFIG_IMAP);
    if (imap != NULL) {
        return imap;
    }
    return service_preferred(s, AUTOCONFIG_POP3);
}

bool autoconfig_is_complete(const struct autoconfig_settings *s)
{
    return service_for_reading(s) != NULL && service_preferred(s, AUTOCONFIG_SMTP) != NULL;
}

static bool has_provider(const struct autoconfig_settings *s)
{
    return s->provider != NULL && s->provider[0] != '\0';
}

/* Markup, a text, and more markup. */
static enum err text_between(struct buf *out, const char *before, const char *text, const char *after)
{
    TRY(buf_append_str(out, before));
    TRY(http_xml_escape(slice_str(text), out));
    return buf_append_str(out, after);
}

/* --- Thunderbird --- */

static enum err mozilla_server(const char *host, const struct autoconfig_service *service, struct buf *out)
{
    const char *element = protocol_names[service->protocol].mozilla;
    if (element == NULL) {
        return OK;
    }
    TRY(buf_printf(out, "    <%s type=\"%s\">\n", element, protocol_names[service->protocol].name));
    TRY(text_between(out, "      <hostname>", host, "</hostname>\n"));
    return buf_printf(out,
                      "      <port>%u</port>\n"
                      "      <socketType>%s</socketType>\n"
                      "      <authentication>password-cleartext</authentication>\n"
                      "      <username>%%EMAILADDRESS%%</username>\n"
                      "    </%s>\n",
                      service->port, tls_names[service->starttls].mozilla, element);
}

enum err autoconfig_mozilla(const struct autoconfig_settings *s, const char *domain, struct buf *out)
{
    const char *name = has_provider(s) ? s->provider : domain;
    TRY(text_between(out, XML_DECLARATION "<clientConfig version=\"1.1\">\n  <emailProvider id=\"", domain, "\">\n"));
    TRY(text_between(out, "    <domain>", domain, "</domain>\n"));
    TRY(text_between(out, "    <displayName>", name, "</displayName>\n"));
    TRY(text_between(out, "    <displayShortName>", name, "</displayShortName>\n"));
    for (size_t i = 0; i < s->n_services; i++) {
        TRY(mozilla_server(s->host, &s->services[i], out));
    }
    return buf_append_str(out, "  </emailProvider>\n</clientConfig>\n");
}

/* --- Outlook --- */

/* Encryption counts before SSL. A program that knows only SSL still sends no password in the clear. */
static enum err outlook_protocol(const char *host, const struct autoconfig_service *service, const char *address,
                                 struct buf *out)
{
    if (service == NULL) {
        return OK;
    }
    TRY(buf_printf(out, "      <Protocol>\n        <Type>%s</Type>\n", protocol_names[service->protocol].outlook));
    TRY(text_between(out, "        <Server>", host, "</Server>\n"));
    TRY(buf_printf(out, "        <Port>%u</Port>\n", service->port));
    TRY(text_between(out, "        <LoginName>", address, "</LoginName>\n"));
    return buf_printf(out,
                      "        <DomainRequired>off</DomainRequired>\n"
                      "        <SPA>off</SPA>\n"
                      "        <SSL>on</SSL>\n"
                      "        <Encryption>%s</Encryption>\n"
                      "        <AuthRequired>on</AuthRequired>\n"
                      "      </Protocol>\n",
                      tls_names[service->starttls].outlook);
}

enum err autoconfig_outlook(const struct autoconfig_settings *s, const char *address, struct buf *out)
{
    TRY(buf_append_str(out, OUTLOOK_BEGIN "  <Response xmlns=\"http://schemas.microsoft.com/exchange/autodiscover/"
                                          "outlook/responseschema/2006a\">\n"
                                          "    <Account>\n"
                                          "      <AccountType>email</AccountType>\n"
                                          "      <Action>settings</Action>\n"));
    for (enum autoconfig_protocol protocol = AUTOCONFIG_IMAP; protocol <= AUTOCONFIG_SMTP; protocol++) {
        TRY(outlook_protocol(s->host, service_preferred(s, protocol), address, out));
    }
    return buf_append_str(out, "    </Account>\n  </Response>\n</Autodiscover>\n");
}

enum err autoconfig_outlook_error(unsigned code, const char *message, struct buf *out)
{
    TRY(buf_printf(out,
                   OUTLOOK_BEGIN "  <Response>\n    <Error Time=\"00:00:00.0000000\" Id=\"0\">\n"
                                 "      <ErrorCode>%u</ErrorCode>\n",
                   code));
    TRY(text_between(out, "      <Message>", message, "</Message>\n"));
    return buf_append_str(out, "      <DebugData/>\n    </Error>\n  </Response>\n</Autodiscover>\n");
}

/* --- Apple --- */

static enum err plist_text(struct buf *out, const char *prefix, const char *key, const char *text)
{
    TRY(buf_printf(out, "<key>%s%s</key>", prefix, key));
    return text_between(out, "<string>", text, "</string>\n");
}

/* The ids follow from the address, so that a new profile replaces the old one of that account, and no other. */
static enum err apple_payload(const char *type, const char *address, const char *name, struct buf *out)
{
    char uuid[UUID_BYTES];
    const uint64_t high = hash_stable(address, strlen(address));
    const uint64_t low = hash_stable(type, strlen(type));
    (void)snprintf(uuid, sizeof(uuid), "%08" PRIX64 "-%04" PRIX64 "-8%03" PRIX64 "-8%03" PRIX64 "-%012" PRIX64,
                   high >> 32, high >> 16 & 0xffff, high >> 4 & 0xfff, low >> 48 & 0xfff,
                   low & UINT64_C(0xffffffffffff));
    TRY(plist_text(out, "Payload", "Type", type));
    TRY(plist_text(out, "Payload", "DisplayName", name));
    TRY(plist_text(out, "Payload", "UUID", uuid));
    return buf_printf(out,
                      "<key>PayloadIdentifier</key><string>pillarbox.mail.%s</string>\n"
                      "<key>PayloadVersion</key><integer>1</integer>\n",
                      uuid);
}

/* UseSSL stands for both kinds of TLS. */
static enum err apple_server(const char *prefix, const char *host, uint16_t port, const char *address, struct buf *out)
{
    TRY(plist_text(out, prefix, "HostName", host));
    TRY(plist_text(out, prefix, "Authentication", "EmailAuthPassword"));
    if (!mail_address_is_whole_domain(address)) {
        TRY(plist_text(out, prefix, "Username", address));
    }
    return buf_printf(out, "<key>%sPortNumber</key><integer>%u</integer>\n<key>%sUseSSL</key><true/>\n", prefix, port,
                      prefix);
}

static enum err apple_account(const struct autoconfig_settings *s, const char *address, const char *name,
                              struct buf *out)
{
    const struct autoconfig_service *reading = service_for_reading(s);
    TRY(apple_payload("com.apple.mail.managed", address, name, out));
    TRY(plist_text(out, "Email", "AccountDescription", name));
    TRY(plist_text(out, "Email", "AccountType", protocol_names[reading->protocol].apple));
    if (!mail_address_is_whole_domain(address)) {
        TRY(plist_text(out, "Email", "Address", address));
    }
    TRY(apple_server("IncomingMailServer", s->host, reading->port, address, out));
    TRY(apple_server("OutgoingMailServer", s->host, service_preferred(s, AUTOCONFIG_SMTP)->port, address, out));
    return buf_append_str(out, "<key>OutgoingPasswordSameAsIncomingPassword</key><true/>\n");
}

enum err autoconfig_apple(const struct autoconfig_settings *s, const char *address, const char *person, struct buf *out)
{
    const char *name = address;
    if (mail_address_is_whole_domain(address)) {
        name = mail_address_domain(address);
    }
    TRY(buf_append_str(out, XML_DECLARATION "<!DOCTYPE plist PUBLIC \"-//Apple//DTD PLIST 1.0//EN\" "
                                            "\"http://www.apple.com/DTDs/PropertyList-1.0.dtd\">\n"
                                            "<plist version=\"1.0\"><dict>\n"));
    TRY(apple_payload("Configuration", address, name, out));
    if (has_provider(s)) {
        TRY(plist_text(out, "Payload", "Organization", s->provider));
    }
    TRY(buf_append_str(out, "<key>PayloadContent</key><array><dict>\n"));
    TRY(apple_account(s, address, name, out));
    if (person != NULL) {
        TRY(plist_text(out, "Email", "AccountName", person));
    }
    return buf_append_str(out, "</dict></array>\n</dict></plist>\n");
}
