/* A request that writes a setting, with a value of its kind. */
#pragma once

#include <string>

extern "C" {
#include "proto/schema/setting.pb-c.h"
}

struct SettingOp {
    /* padding: bytes more, in a route, in identities or in a certificate's entry. */
    SettingOp(Pb__SettingKind kind, const std::string &named, size_t padding = 0);
    SettingOp(const SettingOp &) = delete;

    std::string name, text;
    Pb__DkimKeys dkim = PB__DKIM_KEYS__INIT;
    Pb__Identities identities = PB__IDENTITIES__INIT;
    Pb__SendLimits limits = PB__SEND_LIMITS__INIT;
    Pb__Route route = PB__ROUTE__INIT;
    Pb__StsPolicy sts = PB__STS_POLICY__INIT;
    Pb__Recipients recipients = PB__RECIPIENTS__INIT;
    Pb__Vacation vacation = PB__VACATION__INIT;
    Pb__Senders senders = PB__SENDERS__INIT;
    Pb__AcmeName entry = PB__ACME_NAME__INIT;
    Pb__AcmeName *first_entry = &entry;
    Pb__AcmeNames names = PB__ACME_NAMES__INIT;
    Pb__AcmeAccount account = PB__ACME_ACCOUNT__INIT;
    Pb__AcmeChallenges challenges = PB__ACME_CHALLENGES__INIT;
    Pb__Lease lease = PB__LEASE__INIT;
    Pb__BackupTime backup = PB__BACKUP_TIME__INIT;
    Pb__HasScripts mark = PB__HAS_SCRIPTS__INIT;
    Pb__GlobalScripts globals = PB__GLOBAL_SCRIPTS__INIT;
    Pb__ApiJob api_job = PB__API_JOB__INIT;
    Pb__SrsSender srs_sender = PB__SRS_SENDER__INIT;
    Pb__Recovery recovery = PB__RECOVERY__INIT;
    Pb__Leaver leaver = PB__LEAVER__INIT;
    Pb__LinkRate link_rate = PB__LINK_RATE__INIT;
    Pb__PublicProfile profile = PB__PUBLIC_PROFILE__INIT;
    Pb__Brand brand = PB__BRAND__INIT;
    Pb__Sharing sharing = PB__SHARING__INIT;
    Pb__FolderNamespace new_namespace = PB__FOLDER_NAMESPACE__INIT;
    Pb__Source source = PB__SOURCE__INIT;
    Pb__Totp totp = PB__TOTP__INIT;
    Pb__DisplayName display_name = PB__DISPLAY_NAME__INIT;
    Pb__DomainClaims claims = PB__DOMAIN_CLAIMS__INIT;
    Pb__Journal journal = PB__JOURNAL__INIT;
    Pb__Access access = PB__ACCESS__INIT;
    Pb__Autoexpunge autoexpunge = PB__AUTOEXPUNGE__INIT;
    char *login = const_cast<char *>("Web1");
    Pb__LoginNames logins = PB__LOGIN_NAMES__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
};

/* Reports one invitation as not delivered. */
struct InvitationFailOp {
    InvitationFailOp(const char *user, const char *mail_id, const char *reason)
    {
        row.user = const_cast<char *>(user);
        row.mail_id = const_cast<char *>(mail_id);
        row.reason = const_cast<char *>(reason);
        op.failures = &first;
        op.n_failures = 1;
    }
    InvitationFailOp(const InvitationFailOp &) = delete;

    Pb__InvitationFailure row = PB__INVITATION_FAILURE__INIT;
    Pb__InvitationFailure *first = &row;
    Pb__OpInvitationFail op = PB__OP_INVITATION_FAIL__INIT;
};
